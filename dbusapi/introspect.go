package dbusapi

import (
	"encoding/xml"
	"fmt"
	"io/fs"
	"regexp"
	"strings"

	"github.com/cssc-ha/cssc/contrib/dist/dbus-1/interfaces"
)

const introspectHeader = `<!DOCTYPE node PUBLIC "-//freedesktop//DTD D-BUS Object Introspection 1.0//EN"
 "http://www.freedesktop.org/standards/dbus/1.0/introspect.dtd">
`

// standardXML describes the interfaces of every object.
const standardXML = ` <interface name="org.freedesktop.DBus.Peer">
  <method name="Ping"/>
  <method name="GetMachineId"><arg name="machine_uuid" type="s" direction="out"/></method>
 </interface>
 <interface name="org.freedesktop.DBus.Introspectable">
  <method name="Introspect"><arg name="xml_data" type="s" direction="out"/></method>
 </interface>
 <interface name="org.freedesktop.DBus.Properties">
  <method name="Get"><arg name="interface_name" type="s" direction="in"/>
   <arg name="property_name" type="s" direction="in"/><arg name="value" type="v" direction="out"/></method>
  <method name="GetAll"><arg name="interface_name" type="s" direction="in"/><arg name="properties" type="a{sv}" direction="out"/></method>
  <method name="Set"><arg name="interface_name" type="s" direction="in"/>
   <arg name="property_name" type="s" direction="in"/><arg name="value" type="v" direction="in"/></method>
  <signal name="PropertiesChanged"><arg name="interface_name" type="s"/>
   <arg name="changed_properties" type="a{sv}"/><arg name="invalidated_properties" type="as"/></signal>
 </interface>
`

// interfaceElement is the content of an installed file.
type interfaceElement struct {
	Content string `xml:",innerxml"`
	Signals []struct {
		Name string `xml:"name,attr"`
		Args []struct {
			Name string `xml:"name,attr"`
		} `xml:"arg"`
	} `xml:"signal"`
}

func readInterface(name string) (interfaceElement, error) {
	var file struct {
		Interface interfaceElement `xml:"interface"`
	}
	data, err := fs.ReadFile(interfaces.Files(), name+".xml")
	if err == nil {
		err = xml.Unmarshal(data, &file)
	}
	if err != nil {
		return interfaceElement{}, fmt.Errorf("description of %s: %w", name, err)
	}

	return file.Interface, nil
}

// interfaceText returns the interface element of an installed file without its comments.
func interfaceText(name string) (string, error) {
	described, err := readInterface(name)
	content := regexp.MustCompile(`(?s)\s*<!--.*?-->`).ReplaceAllString(described.Content, "")

	return ` <interface name="` + name + `">` + content + "</interface>\n", err
}

// nodeText returns the reply to Introspect for an object with the given interface and children.
func nodeText(own string, children []string) string {
	var out strings.Builder
	out.WriteString(introspectHeader + "<node>\n" + standardXML + own)
	for _, child := range children {
		out.WriteString(` <node name="` + child + "\"/>\n")
	}
	out.WriteString("</node>\n")

	return out.String()
}

// signalArguments returns the argument names of each signal of an interface.
func signalArguments(name string) (map[string][]string, error) {
	described, err := readInterface(name)
	names := map[string][]string{}
	for _, signal := range described.Signals {
		for _, argument := range signal.Args {
			names[signal.Name] = append(names[signal.Name], argument.Name)
		}
	}

	return names, err
}
