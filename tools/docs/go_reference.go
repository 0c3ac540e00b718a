// Command go_reference prints the documentation of a Go package as Markdown: go_reference FOLDER
package main

import (
	"fmt"
	"go/ast"
	"go/build"
	"go/doc"
	"go/doc/comment"
	"go/format"
	"go/parser"
	"go/token"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const path = "github.com/cluster-gossip/cluster-gossip/bindings/go"

var files = token.NewFileSet()

func main() {
	log.SetFlags(0)
	folder := os.Args[1]
	// Leaves out the files for other platforms.
	found, err := build.ImportDir(folder, 0)
	if err != nil {
		log.Fatal(err)
	}
	var parsed []*ast.File
	for _, name := range append(found.GoFiles, found.CgoFiles...) {
		file, err := parser.ParseFile(files, filepath.Join(folder, name), nil, parser.ParseComments)
		if err != nil {
			log.Fatal(err)
		}
		parsed = append(parsed, file)
	}
	described, err := doc.NewFromFiles(files, parsed, path)
	if err != nil {
		log.Fatal(err)
	}
	printer := page{described}
	fmt.Printf("# Reference of the Go package\n\n```go\nimport %q\n```\n\n", path)
	printer.text(described.Doc)
	fmt.Print("\n## Constants and variables\n\n")
	printer.values(described.Consts)
	printer.values(described.Vars)
	fmt.Print("\n## Functions\n\n")
	printer.functions(described.Funcs)
	for _, each := range described.Types {
		fmt.Printf("\n## type %s\n\n", each.Name)
		printer.declaration(each.Decl)
		printer.text(each.Doc)
		printer.values(each.Consts)
		printer.values(each.Vars)
		printer.functions(each.Funcs)
		printer.functions(each.Methods)
	}
}

type page struct{ *doc.Package }

func (p page) text(text string) {
	printer := p.Printer()
	printer.HeadingLevel = 3
	printer.HeadingID = func(*comment.Heading) string { return "" }
	printer.DocLinkURL = p.link
	os.Stdout.Write(printer.Markdown(p.Parser().Parse(text)))
	fmt.Println()
}

// link returns where an item is described. Headings have ids in lower case without dots.
func (p page) link(link *comment.DocLink) string {
	if link.ImportPath != "" {
		return link.DefaultURL("https://pkg.go.dev")
	}
	functions := p.Funcs
	for _, each := range p.Types {
		functions = slices.Concat(functions, each.Funcs, each.Methods)
	}
	for _, each := range functions {
		if strings.TrimPrefix(each.Recv, "*") == link.Recv && each.Name == link.Name {
			return "#" + strings.ToLower(link.Recv+link.Name)
		}
	}
	// A type, or a field of one. Constants are with their type.
	for _, each := range p.Types {
		if each.Name == link.Recv || link.Recv == "" && each.Name == link.Name {
			return "#type-" + strings.ToLower(each.Name)
		}
	}
	return "#constants-and-variables"
}

func (p page) declaration(declaration ast.Decl) {
	var code strings.Builder
	if err := format.Node(&code, files, declaration); err != nil {
		log.Fatal(err)
	}
	fmt.Printf("```go\n%s\n```\n\n", code.String())
}

func (p page) values(values []*doc.Value) {
	for _, each := range values {
		p.declaration(each.Decl)
		p.text(each.Doc)
	}
}

func (p page) functions(functions []*doc.Func) {
	for _, each := range functions {
		name := each.Name
		if each.Recv != "" {
			name = strings.TrimPrefix(each.Recv, "*") + "." + name
		}
		fmt.Printf("### %s\n\n", name)
		p.declaration(each.Decl)
		p.text(each.Doc)
	}
}
