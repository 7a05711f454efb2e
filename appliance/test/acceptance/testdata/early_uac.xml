<?xml version="1.0" encoding="UTF-8"?>
<!-- Fields: caller, callee. Early media, reliable provisional responses, an UPDATE before the answer. -->
<scenario name="caller: INVITE 183 PRACK UPDATE 180 200 ACK BYE">
<send retrans="500"><![CDATA[
INVITE sip:[field1]@acceptance.test SIP/2.0
Via: SIP/2.0/UDP [local_ip]:[local_port];branch=[branch];rport
Max-Forwards: 70
From: <sip:[field0]@acceptance.test>;tag=[pid]c[call_number]
To: <sip:[field1]@acceptance.test>
Call-ID: [call_id]
CSeq: 1 INVITE
Contact: <sip:[field0]@[local_ip]:[local_port]>
Supported: 100rel
Allow: INVITE, ACK, CANCEL, BYE, PRACK, UPDATE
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
<recv response="183" rrs="true">
  <action>
    <ereg regexp="1 INVITE" search_in="hdr" header="CSeq:" check_it="true" assign_to="seq"/>
  </action>
</recv>
<send retrans="500"><![CDATA[
PRACK [next_url] SIP/2.0
Via: SIP/2.0/UDP [local_ip]:[local_port];branch=[branch];rport
Max-Forwards: 70
[routes]
From: <sip:[field0]@acceptance.test>;tag=[pid]c[call_number]
To: <sip:[field1]@acceptance.test>[peer_tag_param]
Call-ID: [call_id]
CSeq: 2 PRACK
RAck: 17 1 INVITE
Content-Length: 0

]]></send>
<!-- The 183 is retransmitted until the callee has the PRACK (RFC 3262, section 3). -->
<recv response="183" optional="true"/>
<recv response="200">
  <action>
    <ereg regexp="2 PRACK" search_in="hdr" header="CSeq:" check_it="true" assign_to="seq"/>
  </action>
</recv>
<send retrans="500"><![CDATA[
UPDATE [next_url] SIP/2.0
Via: SIP/2.0/UDP [local_ip]:[local_port];branch=[branch];rport
Max-Forwards: 70
[routes]
From: <sip:[field0]@acceptance.test>;tag=[pid]c[call_number]
To: <sip:[field1]@acceptance.test>[peer_tag_param]
Call-ID: [call_id]
CSeq: 3 UPDATE
Contact: <sip:[field0]@[local_ip]:[local_port]>
Content-Type: application/sdp
Content-Length: [len]

v=0
o=- 1 2 IN IP4 [local_ip]
s=-
c=IN IP4 [media_ip]
t=0 0
m=audio [media_port] RTP/AVP 8
]]></send>
<recv response="183" optional="true"/>
<recv response="200">
  <action>
    <ereg regexp="3 UPDATE" search_in="hdr" header="CSeq:" check_it="true" assign_to="seq"/>
  </action>
</recv>
<recv response="180">
  <action>
    <ereg regexp="1 INVITE" search_in="hdr" header="CSeq:" check_it="true" assign_to="seq"/>
  </action>
</recv>
<recv response="200" rrs="true">
  <action>
    <ereg regexp="1 INVITE" search_in="hdr" header="CSeq:" check_it="true" assign_to="seq"/>
  </action>
</recv>
<Reference variables="seq"/>
<send><![CDATA[
ACK [next_url] SIP/2.0
Via: SIP/2.0/UDP [local_ip]:[local_port];branch=[branch];rport
Max-Forwards: 70
[routes]
From: <sip:[field0]@acceptance.test>;tag=[pid]c[call_number]
To: <sip:[field1]@acceptance.test>[peer_tag_param]
Call-ID: [call_id]
CSeq: 1 ACK
Content-Length: 0

]]></send>
<pause milliseconds="200"/>
<send retrans="500"><![CDATA[
BYE [next_url] SIP/2.0
Via: SIP/2.0/UDP [local_ip]:[local_port];branch=[branch];rport
Max-Forwards: 70
[routes]
From: <sip:[field0]@acceptance.test>;tag=[pid]c[call_number]
To: <sip:[field1]@acceptance.test>[peer_tag_param]
Call-ID: [call_id]
CSeq: 4 BYE
Content-Length: 0

]]></send>
<recv response="200"/>
</scenario>
