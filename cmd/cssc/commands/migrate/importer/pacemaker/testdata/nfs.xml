<cib crm_feature_set="3.16.2" validate-with="pacemaker-3.9" epoch="31" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="options">
        <nvpair id="o1" name="cluster-name" value="files"/>
        <nvpair id="o2" name="have-watchdog" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <group id="files">
        <primitive id="data" class="ocf" provider="heartbeat" type="Filesystem" description="the SAN">
          <instance_attributes id="data-i">
            <nvpair id="d1" name="device" value="/dev/disk/by-label/data"/>
            <nvpair id="d2" name="directory" value="/srv/data"/>
            <nvpair id="d3" name="fstype" value="xfs"/>
          </instance_attributes>
          <operations>
            <op id="d4" name="monitor" interval="20s" timeout="40s">
              <instance_attributes id="d5"><nvpair id="d6" name="OCF_CHECK_LEVEL" value="20"/></instance_attributes>
            </op>
            <op id="d7" name="stop" interval="0s" timeout="2min" on-fail="fence"/>
          </operations>
        </primitive>
        <primitive id="server" class="systemd" type="nfs-server">
          <operations><op id="s1" name="monitor" interval="60"/></operations>
        </primitive>
        <primitive id="export" class="ocf" provider="heartbeat" type="exportfs">
          <instance_attributes id="export-i">
            <nvpair id="e1" name="directory" value="/srv/data"/>
            <nvpair id="e2" name="clientspec" value="192.0.2.0/24"/>
            <nvpair id="e3" name="fsid" value="1"/>
          </instance_attributes>
          <operations><op id="e4" name="monitor" interval="PT30S"/></operations>
        </primitive>
        <primitive id="address" class="ocf" provider="heartbeat" type="IPaddr2">
          <instance_attributes id="address-i">
            <nvpair id="a1" name="ip" value="192.0.2.100"/>
            <nvpair id="a2" name="cidr_netmask" value="255.255.255.0"/>
            <nvpair id="a3" name="nic" value="eth0"/>
            <nvpair id="a4" name="iflabel" value="nfs"/>
          </instance_attributes>
          <operations><op id="a5" name="monitor" interval="10s"/></operations>
        </primitive>
      </group>
      <clone id="gateway-clone">
        <primitive id="gateway" class="ocf" provider="pacemaker" type="ping">
          <instance_attributes id="gateway-i">
            <nvpair id="g1" name="host_list" value="192.0.2.254"/>
            <nvpair id="g2" name="dampen" value="5s"/>
          </instance_attributes>
          <operations><op id="g3" name="monitor" interval="10s"/></operations>
        </primitive>
      </clone>
      <template id="board" class="stonith" type="fence_ipmilan">
        <instance_attributes id="board-i">
          <nvpair id="b1" name="username" value="fence"/>
          <nvpair id="b2" name="password" value="hunter2"/>
        </instance_attributes>
      </template>
      <primitive id="board1" template="board">
        <instance_attributes id="board1-i">
          <nvpair id="b3" name="ip" value="192.0.2.201"/>
          <nvpair id="b4" name="pcmk_host_list" value="n1"/>
          <nvpair id="b5" name="delay" value="15"/>
        </instance_attributes>
      </primitive>
      <primitive id="board2" template="board">
        <instance_attributes id="board2-i">
          <nvpair id="b6" name="ip" value="192.0.2.202"/>
          <nvpair id="b7" name="pcmk_host_list" value="n2"/>
        </instance_attributes>
      </primitive>
      <primitive id="strip" class="stonith" type="fence_apc_snmp">
        <instance_attributes id="strip-i">
          <nvpair id="p1" name="ip" value="192.0.2.210"/>
          <nvpair id="p2" name="pcmk_host_map" value="n1:1,2;n2:3"/>
          <nvpair id="p3" name="pcmk_off_timeout" value="20"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints>
      <rsc_location id="prefer-n2" rsc="files" node="n2" score="50"/>
      <rsc_location id="board1-avoids-n1" rsc="board1" node="n1" score="-INFINITY"/>
      <rsc_location id="connected" rsc="files">
        <rule id="connected-rule" score="-INFINITY" boolean-op="or">
          <expression id="c1" attribute="pingd" operation="lt" value="1"/>
          <expression id="c2" attribute="pingd" operation="not_defined"/>
        </rule>
      </rsc_location>
    </constraints>
    <fencing-topology>
      <fencing-level id="l3" target-pattern="^n" index="2" devices="strip"/>
      <fencing-level id="l1" target="n1" index="1" devices="board1"/>
      <fencing-level id="l2" target="n2" index="1" devices="board2"/>
    </fencing-topology>
  </configuration>
  <status><node_state id="1" uname="n1"/></status>
</cib>
