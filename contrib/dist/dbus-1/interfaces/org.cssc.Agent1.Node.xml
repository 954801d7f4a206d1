<!DOCTYPE node PUBLIC "-//freedesktop//DTD D-BUS Object Introspection 1.0//EN" "http://www.freedesktop.org/standards/dbus/1.0/introspect.dtd">
<!-- SPDX-License-Identifier: Apache-2.0 -->
<node>
  <!-- One node of the cluster, as this node sees it, on /org/cssc/Agent1/node/NAME. -->
  <interface name="org.cssc.Agent1.Node">
    <!-- Name of the node. -->
    <property name="Name" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>
    <!-- Life of the node, as the Manager's State. -->
    <property name="State" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Role of the node, as the Manager's Role. -->
    <property name="Role" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Term in which it holds the role. -->
    <property name="Term" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Whether it may ever hold a role. -->
    <property name="Eligible" type="b" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Whether it may hold a role now. -->
    <property name="Qualified" type="b" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Whether it is this node. -->
    <property name="Self" type="b" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="const"/>
    </property>
    <!-- Address it is reached at; empty in a cluster of one without configuration. -->
    <property name="Address" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Whether its vote counts for the majority. -->
    <property name="Vote" type="b" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Whether it is heard now; this node always is. Else the properties are those it had last. -->
    <property name="Alive" type="b" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- When its last message came, on the boot-time clock in microseconds; 0 = never. -->
    <property name="HeardUSec" type="t" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="false"/>
    </property>
    <!-- Highest init level it has reached, as a number or last; empty before the first. -->
    <property name="ReachedLevel" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Version of its agent, empty while unknown. -->
    <property name="Version" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Hash of the safety-relevant part of its configuration, empty while unknown. -->
    <property name="ConfigHash" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Whether that is this node's, or unknown. A node that is not in sync gets a role only after all others. -->
    <property name="InStep" type="b" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- Settings that differ when it is not in sync, such as mastership.lease. -->
    <property name="Differs" type="as" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- What keeps it from a role, or what else is the matter; empty when all is well. -->
    <property name="Why" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
    <!-- The kind of the problem that Why describes; empty without one. -->
    <property name="WhyKind" type="s" access="read">
      <annotation name="org.freedesktop.DBus.Property.EmitsChangedSignal" value="true"/>
    </property>
  </interface>
</node>
