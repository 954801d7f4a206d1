package integration_test

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// awaitsOperand matches a text that ends where a command takes a unit, a path, an address or an interface. The names of nodes and
// checks have no special characters.
var awaitsOperand = regexp.MustCompile(`(^|: |; |&& |")(journalctl( -b)? -u|systemctl [a-z-]+( --[a-z]+)*|systemd-analyze verify|` +
	`cssc (attach|detach|join|apply|(service|address) (add|remove))|rm( -\w+)?|mkdir( -p)?|(chmod|chown) \S+|df -h|fuser -v|tar -\w+|` +
	`ip link set) $`)

var formatVerb = regexp.MustCompile(`%[-+#.\d]*(?:\[(\d+)\])?([a-zA-Z%])`)

// TestSuggestedCommandsAreQuoted requires that each such operand is a constant, a call of shell.Quote, or a variable whose name
// begins with "quoted".
func TestSuggestedCommandsAreQuoted(t *testing.T) {
	t.Parallel()
	all := sources(t)
	constants := constantNames(all)
	for _, s := range all {
		if s.isTest() || strings.HasPrefix(s.folder, "integration") {
			continue
		}
		ast.Inspect(s.file, func(node ast.Node) bool {
			for _, operand := range commandOperands(node) {
				text := types.ExprString(operand)
				isConstant := constants[s.file.Name.Name+"."+text] || constants[text] || literalText(operand) != ""
				if !isConstant && !strings.HasPrefix(text, "shell.Quote(") && !strings.HasPrefix(text, "quoted") {
					t.Errorf("%s: %s is an operand of a suggested command; pass it through shell.Quote", s.line(operand), text)
				}
			}

			return true
		})
	}
}

// constantNames returns the constants of all packages, as in "checkwire.Service".
func constantNames(all []source) map[string]bool {
	names := map[string]bool{}
	for _, s := range all {
		for _, declaration := range s.file.Decls {
			if group, ok := declaration.(*ast.GenDecl); ok && group.Tok == token.CONST {
				for _, spec := range group.Specs {
					for _, name := range spec.(*ast.ValueSpec).Names {
						names[s.file.Name.Name+"."+name.Name] = true
					}
				}
			}
		}
	}

	return names
}

// commandOperands returns the expressions that a concatenation or a format puts after a command.
func commandOperands(node ast.Node) (operands []ast.Expr) {
	switch node := node.(type) {
	case *ast.BinaryExpr:
		if node.Op == token.ADD && awaitsOperand.MatchString(literalText(node.X)) {
			return []ast.Expr{node.Y}
		}
	case *ast.CallExpr:
		for i, argument := range node.Args {
			format, next := literalText(argument), 1
			for _, at := range formatVerb.FindAllStringSubmatchIndex(format, -1) {
				if format[at[4]] == '%' {
					continue
				}
				if at[2] >= 0 {
					next, _ = strconv.Atoi(format[at[2]:at[3]])
				}
				if i+next < len(node.Args) && awaitsOperand.MatchString(format[:at[0]]) {
					operands = append(operands, node.Args[i+next])
				}
				next++
			}
		}
	}

	return operands
}

// literalText returns the literal strings, or the row of package advice, at the end of a concatenation.
func literalText(expression ast.Expr) string {
	switch e := expression.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value)

		return text
	case *ast.SelectorExpr:
		_, row := adviceRow(e)

		return strings.NewReplacer("{", "", "}", "").Replace(row)
	case *ast.BinaryExpr:
		if last := literalText(e.Y); last != "" {
			return literalText(e.X) + last
		}
	}

	return ""
}
