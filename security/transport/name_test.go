package transport

import (
	"bufio"
	"encoding/base64"
	"encoding/json"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// recorded yields the rows of a table that testdata/Recorder.java wrote. The last argument of check reports whether Java
// returned an error.
func recorded(t *testing.T, file string, check func(asked []string, response string, rejected bool)) {
	t.Helper()
	in, err := os.Open("testdata/" + file)
	require.NoError(t, err)
	defer in.Close()
	lines := 0
	for rows := bufio.NewScanner(in); rows.Scan(); lines++ {
		var row []any
		require.NoError(t, json.Unmarshal(rows.Bytes(), &row))
		var texts []string
		for _, v := range row {
			if text, ok := v.(string); ok {
				texts = append(texts, text)
			}
		}
		if rejected := len(texts) < len(row); rejected {
			check(texts, "", true)
		} else {
			check(texts[:len(texts)-1], texts[len(texts)-1], false)
		}
	}
	require.Greater(t, lines, 500)
}

func TestCertificateNamesAreWrittenAsJavaWritesThem(t *testing.T) {
	recorded(t, "names.txt", func(asked []string, want string, _ bool) {
		der, err := base64.StdEncoding.DecodeString(asked[0])
		require.NoError(t, err)
		got, err := distinguishedName(der)
		assert.NoError(t, err)
		assert.Equal(t, want, got, "%x", der)
	})
}

func TestMappingRulesGiveTheNamesThatKafkaGives(t *testing.T) {
	rejections := map[string]bool{} // rules that can't be used, and whether Kafka closes a connection because of them
	recorded(t, "rules.txt", func(asked []string, want string, rejected bool) {
		rules, err := parseRules(asked[0])
		if err != nil {
			rejections[asked[0]] = rejections[asked[0]] || rejected
			return
		}
		got, err := principal(rules, asked[1])
		if rejected {
			assert.Error(t, err, "%q gave %q", asked, got)
			return
		}
		assert.NoError(t, err, "%q", asked)
		assert.Equal(t, want, got, "%q", asked)
	})
	for rule, rejected := range rejections {
		assert.True(t, rejected, "%q is rejected", rule)
	}
	assert.Less(t, len(rejections), 100)
}

func FuzzNamesAndRules(f *testing.F) {
	f.Add([]byte{0x30, 0}, `RULE:^CN=(.*?),OU=.*$/$1/L,DEFAULT`)
	f.Add([]byte("\x30\x0e\x31\x0c\x30\x0a\x06\x03\x55\x04\x03\x0c\x03a,b"), `RULE:(.*)\/x/$1\$/,RULE:a/`)
	f.Fuzz(func(t *testing.T, der []byte, text string) {
		name, err := distinguishedName(der)
		if err != nil || len(text) > 1000 {
			return
		}
		if rules, err := parseRules(text); err == nil {
			_, _ = principal(rules, name)
		}
	})
}
