<?xml version="1.0" encoding="UTF-8"?>
<!-- caller.xml with a challenge. -->
<scenario name="caller: INVITE 407 ACK INVITE 100 180 200 ACK BYE 200">
  <send retrans="500"><![CDATA[
INVITE sip:[field4]@ims.test SIP/2.0
Via: SIP/2.0/UDP [field1]:[field2];branch=[branch];rport
Max-Forwards: 70
From: <sip:[field0]@ims.test>;tag=[pid]c[call_number]
To: <sip:[field4]@ims.test>
Call-ID: [call_id]
CSeq: 1 INVITE
Contact: <sip:[field0]@[field1]:[field2]>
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
  <recv response="407" auth="true"/>
  <send><![CDATA[
ACK sip:[field4]@ims.test SIP/2.0
[last_Via:]
Max-Forwards: 70
[last_From:]
[last_To:]
Call-ID: [call_id]
CSeq: 1 ACK
Content-Length: 0

]]></send>
  <send retrans="500"><![CDATA[
INVITE sip:[field4]@ims.test SIP/2.0
Via: SIP/2.0/UDP [field1]:[field2];branch=[branch];rport
Max-Forwards: 70
From: <sip:[field0]@ims.test>;tag=[pid]c[call_number]
To: <sip:[field4]@ims.test>
Call-ID: [call_id]
CSeq: 2 INVITE
[field3]
Contact: <sip:[field0]@[field1]:[field2]>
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
CSeq: 2 ACK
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
CSeq: 3 BYE
Content-Length: 0

]]></send>
  <recv response="100" optional="true"/>
  <recv response="200"/>
</scenario>
