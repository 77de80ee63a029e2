package dohle

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// terms has words that Kafka's users do not search for, each with the standard term.
var terms = []struct{ avoid, use string }{
	{`answer(s|ed|ing)?|unanswered`, "response, respond, return"},
	{`refus(e|es|ed|ing|al|als)`, "reject, deny"},
	{`logins?|logg(ed|ing) in (as|by|with|without)|(to|and|can|cannot|not) log in`, "authenticate, authentication"},
	{`rights`, "ACLs, permissions"},
	{`tells?|told|telling`, "report, return, distinguish"},
	{`takes over|took over`, "failover, is elected"},
	{`damaged`, "corrupt"},
	{`vanish(es|ed|ing)?`, "missing, disappear"},
	{`namesakes?`, "an earlier topic with the same name"},
	{`room`, "capacity, free space"},
	{`mistakes?`, "error, warning, injected bug"},
	{`upkeep`, "maintenance"},
	{`stands still|out of breath`, "is stalled"},
}

// standardPhrases matches the terms of TCP and JAAS that contain an avoided word.
const standardPhrases = `(?i:connections?( to( \w+){2})?( is| was| are)? refused|refuse[sd] connections?|login (modules?|callback|classes))`

// exempt matches what is not prose in a comment: quotations, doc links, qualified names and file names.
var exempt = regexp.MustCompile("\"[^\"]*\"|`[^`]*`|\\[\\w+\\]|\\w+(\\.\\w+)+|\\w+\\(|" + standardPhrases)

// exemptInStrings matches what is not prose in a string or on a page: qualified names and paths.
var exemptInStrings = regexp.MustCompile(`\w+([./]\w+)+|` + standardPhrases)

// kafkasTexts are parts of strings that must equal Apache Kafka's.
var kafkasTexts = []string{"Refusing to perform the requested downgrade"}

// TestCommentsUseStandardTerms checks all Go files. It ignores the first word of a comment and words with capitals, which are names.
func TestCommentsUseStandardTerms(t *testing.T) {
	check := termChecker(t, ` (%s)\b`)
	forEachGoFile(t, func(string) bool { return true }, func(fset *token.FileSet, file *ast.File) {
		for _, group := range file.Comments {
			if !strings.HasPrefix(group.Text(), "Output:") { // of an example
				check(fset.Position(group.Pos()), exempt.ReplaceAllString(strings.Join(strings.Fields(group.Text()), " "), "X"))
			}
		}
	})
}

// TestStringsUseStandardTerms checks the string literals and struct tags of all Go files, except those with the lists of avoided words.
// It ignores strings without a space, which are names.
func TestStringsUseStandardTerms(t *testing.T) {
	check := termChecker(t, `\b(%s)\b`)
	include := func(path string) bool { return path != "terms_test.go" && path != "names_test.go" }
	forEachGoFile(t, include, func(fset *token.FileSet, file *ast.File) {
		for node := range ast.Preorder(file) {
			literal, ok := node.(*ast.BasicLit)
			if !ok || literal.Kind != token.STRING {
				continue
			}
			text, err := strconv.Unquote(literal.Value)
			if err != nil {
				t.Fatal(err)
			}
			if strings.Contains(text, " ") && !slices.ContainsFunc(kafkasTexts, func(s string) bool { return strings.Contains(text, s) }) {
				check(fset.Position(literal.Pos()), strings.ToLower(exemptInStrings.ReplaceAllString(text, "X")))
			}
		}
	})
}

// TestPagesUseStandardTerms checks the Markdown files, including generated ones, outside of code blocks and code spans.
func TestPagesUseStandardTerms(t *testing.T) {
	check := termChecker(t, `\b(%s)\b`)
	for name, text := range readFiles(t, ".md") {
		text = codeBlock.ReplaceAllStringFunc(text, func(block string) string { return strings.Repeat("\n", strings.Count(block, "\n")) })
		for i, line := range strings.Split(codeSpan.ReplaceAllString(text, "X"), "\n") {
			check(token.Position{Filename: name, Line: i + 1}, strings.ToLower(exemptInStrings.ReplaceAllString(line, "X")))
		}
	}
}

// termChecker returns a function that reports the first avoided word in a text. format is a regular expression with a %s for the words.
func termChecker(t *testing.T, format string) func(at token.Position, text string) {
	var patterns []string
	for _, term := range terms {
		patterns = append(patterns, term.avoid)
	}
	avoided := regexp.MustCompile(fmt.Sprintf(format, strings.Join(patterns, "|")))
	return func(at token.Position, text string) {
		found := avoided.FindStringSubmatch(text)
		for _, term := range terms {
			if found != nil && regexp.MustCompile(`^(`+term.avoid+`)$`).MatchString(found[1]) {
				t.Errorf("%s: %q; use: %s", at, found[1], term.use)
			}
		}
	}
}

// forEachGoFile parses the Go files of all modules whose slash-separated paths include accepts, except generated ones.
func forEachGoFile(t *testing.T, include func(path string) bool, visit func(*token.FileSet, *ast.File)) {
	fset := token.NewFileSet()
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (d.Name() == "testdata" || d.Name() == "node_modules" || strings.HasPrefix(d.Name(), ".") && path != "."):
			return filepath.SkipDir
		case d.IsDir() || !strings.HasSuffix(path, ".go") || !include(filepath.ToSlash(path)):
			return nil
		}
		file, err := parser.ParseFile(fset, path, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil || ast.IsGenerated(file) {
			return err
		}
		visit(fset, file)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
