<?xml version="1.0" encoding="UTF-8"?>
<!-- Fields: caller, callee. The caller claims what only the network may say. -->
<scenario name="caller: INVITE with forged headers 486 ACK">
<send retrans="500"><![CDATA[
INVITE sip:[field1]@acceptance.test SIP/2.0
Via: SIP/2.0/UDP [local_ip]:[local_port];branch=[branch];rport
Max-Forwards: 70
From: <sip:[field0]@acceptance.test>;tag=[pid]c[call_number]
To: <sip:[field1]@acceptance.test>
Call-ID: [call_id]
CSeq: 1 INVITE
Contact: <sip:[field0]@[local_ip]:[local_port]>
P-Asserted-Identity: <sip:forged@acceptance.test>
p-asserted-identity : <tel:+10000forged>
P-Charging-Vector: icid-value=forged
P-Charging-Function-Addresses: ccf=forged
P-Served-User: <sip:forged@acceptance.test>
P-Called-Party-ID: <sip:forged@acceptance.test>
P-Visited-Network-ID: forged
P-Access-Network-Info: IEEE-802.3;network-provided;eth-location=forged
P-Profile-Key: <sip:forged@acceptance.test>
Content-Type: application/sdp
Content-Length: [len]

v=0
o=- 1 1 IN IP4 [local_ip]
s=-
c=IN IP4 [media_ip]
t=0 0
m=audio [media_port] RTP/AVP 8
]]></send>
<recv response="100" optional="true"/>
<recv response="486">
  <action>
    <ereg regexp="forged" search_in="msg" check_it_inverse="true" assign_to="1"/>
  </action>
</recv>
<Reference variables="1"/>
<send><![CDATA[
ACK sip:[field1]@acceptance.test SIP/2.0
Via: SIP/2.0/UDP [local_ip]:[local_port];branch=[branch-3];rport
Max-Forwards: 70
From: <sip:[field0]@acceptance.test>;tag=[pid]c[call_number]
To: <sip:[field1]@acceptance.test>[peer_tag_param]
Call-ID: [call_id]
CSeq: 1 ACK
Content-Length: 0

]]></send>
</scenario>
