// Package locale chooses the language in which programs speak to readers.
package locale

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"strings"
)

// Variable is the environment variable that overrides the locale for our programs alone. Setting
// LC_ALL would also change the output of other programs, and needs a locale that is installed.
const Variable = "GOSTORE_LANG"

// Language returns zh if the environment asks for Chinese, else en.
func Language() string {
	asked := cmp.Or(os.Getenv(Variable), os.Getenv("LC_ALL"), os.Getenv("LC_MESSAGES"), os.Getenv("LANG"))
	if strings.HasPrefix(asked, "zh") {
		return "zh"
	}
	return "en"
}

// Say formats the text that is in the reader's language.
func Say(en, zh string, args ...any) string {
	return fmt.Sprintf(Text{en, zh}.In(Language()), args...)
}

// Text is a text in English and Chinese.
type Text struct{ En, Zh string }

// In returns the text in a language: zh, or else English.
func (t Text) In(language string) string {
	if language == "zh" {
		return t.Zh
	}
	return t.En
}

// Texts decodes a JSON object whose values are of type [Text], and returns them in one language.
func Texts(file []byte, language string) (map[string]string, error) {
	var both map[string]Text
	if err := json.Unmarshal(file, &both); err != nil {
		return nil, err
	}
	texts := map[string]string{}
	for key, text := range both {
		texts[key] = text.In(language)
	}
	return texts, nil
}
