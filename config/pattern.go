package config

import "regexp"

// WholePattern compiles a regular expression of the configuration so that it matches only whole texts.
func WholePattern(pattern string) (*regexp.Regexp, error) { return WholePatternAfter("", pattern) }

// WholePatternAfter is WholePattern for the rest of a text, after what the expression start matches.
func WholePatternAfter(start, pattern string) (*regexp.Regexp, error) {
	if _, err := regexp.Compile(pattern); err != nil { // alone first: "a)(b" is none
		return nil, err
	}
	if _, err := regexp.Compile(pattern + `\E`); err == nil { // it has an open \Q, which would quote what is added
		pattern += `\E`
	}
	return regexp.Compile(`\A` + start + `(?:` + pattern + `)\z`)
}
