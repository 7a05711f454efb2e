<?xml version="1.0" encoding="UTF-8"?>
<scenario name="callee: sees the identity that the network asserts and nothing forged, and forges itself">
<recv request="INVITE">
  <action>
    <ereg regexp="From: .sip:([a-z0-9]+)@.*P-Asserted-Identity: .sip:\1@" search_in="msg" check_it="true" assign_to="1"/>
    <ereg regexp="forged" search_in="msg" check_it_inverse="true" assign_to="2"/>
    <ereg regexp="P-(Charging|Served|Visited|Profile)" case_indep="true" search_in="msg" check_it_inverse="true" assign_to="3"/>
  </action>
</recv>
<Reference variables="1,2,3"/>
<send retrans="500"><![CDATA[
SIP/2.0 486 Busy Here
[last_Via:]
[last_Record-Route:]
[last_From:]
[last_To:];tag=[pid]s[call_number]
[last_Call-ID:]
[last_CSeq:]
P-Asserted-Identity: <sip:forged@acceptance.test>
P-Charging-Vector: icid-value=forged
Content-Length: 0

]]></send>
<recv request="ACK"/>
</scenario>
