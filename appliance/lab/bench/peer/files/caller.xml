<?xml version="1.0" encoding="UTF-8"?>
<!-- Fields as in register.xml. The caller hangs up after half a second. -->
<scenario name="caller: INVITE 100 180 200 ACK BYE 200">
  <send retrans="500"><![CDATA[
INVITE sip:[field4]@ims.test SIP/2.0
Via: SIP/2.0/UDP [field1]:[field2];branch=[branch];rport
Max-Forwards: 70
From: <sip:[field0]@ims.test>;tag=[pid]c[call_number]
To: <sip:[field4]@ims.test>
Call-ID: [call_id]
CSeq: 1 INVITE
Contact: <sip:[field0]@[field1]:[field2]>
P-Preferred-Identity: <sip:[field0]@ims.test>
P-Access-Network-Info: 3GPP-E-UTRAN-FDD;utran-cell-id-3gpp=0010100010000001
Supported: 100rel,timer
Allow: INVITE,ACK,CANCEL,BYE,PRACK,UPDATE,OPTIONS
Content-Type: application/sdp
Content-Length: [len]

v=0
o=- 1 1 IN IP4 [field1]
s=-
c=IN IP4 [field1]
t=0 0
m=audio 40000 RTP/AVP 98 99 0
a=rtpmap:98 AMR-WB/16000
a=fmtp:98 mode-change-capability=2;max-red=0
a=rtpmap:99 telephone-event/16000
a=rtpmap:0 PCMU/8000
a=ptime:20
a=sendrecv
]]></send>
  <recv response="100" optional="true"/>
  <recv response="180"/>
  <recv response="200" rrs="true"/>
  <send><![CDATA[
ACK [next_url] SIP/2.0
Via: SIP/2.0/UDP [field1]:[field2];branch=[branch];rport
Max-Forwards: 70
[routes]
From: <sip:[field0]@ims.test>;tag=[pid]c[call_number]
To: <sip:[field4]@ims.test>[peer_tag_param]
Call-ID: [call_id]
CSeq: 1 ACK
Content-Length: 0

]]></send>
  <pause milliseconds="500"/>
  <send retrans="500"><![CDATA[
BYE [next_url] SIP/2.0
Via: SIP/2.0/UDP [field1]:[field2];branch=[branch];rport
Max-Forwards: 70
[routes]
From: <sip:[field0]@ims.test>;tag=[pid]c[call_number]
To: <sip:[field4]@ims.test>[peer_tag_param]
Call-ID: [call_id]
CSeq: 2 BYE
Content-Length: 0

]]></send>
  <recv response="100" optional="true"/>
  <recv response="200"/>
</scenario>
