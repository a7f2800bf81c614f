package course

import (
	"encoding/json"
	"fmt"
	"html/template"
	"path"
	"strings"

	"github.com/yuin/goldmark/ast"

	"gostore/tools/locale"
)

// picture links a picture to itself, so that it can be enlarged on a phone. If assets/figures has a script with the
// picture's name, a lesson loads it, and the script adds a figure to play with below the picture.
func (d *document) picture(node ast.Node) (template.HTML, error) {
	p, file := d.page, string(node.(*ast.Image).Destination)
	data := map[string]string{"Title": d.textOf(node), "To": d.resolve(file)}
	name, _, _ := strings.Cut(path.Base(file), ".")
	if both, err := assets.ReadFile("assets/figures/" + name + ".json"); err == nil && p.Kind == "lesson" {
		texts, err := locale.Texts(both, p.Language)
		if err != nil {
			return "", fmt.Errorf("texts of figure %s: %w", name, err)
		}
		encoded, _ := json.Marshal(texts) // strings always can be encoded
		data["Texts"], p.Figure = string(encoded), "assets/figures/"+name+".js"
	}
	return p.execute("picture", data)
}
