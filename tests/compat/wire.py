"""Plain packets of version 1, written from docs/protocol/wire-format.md and not from the code."""

import struct
import zlib
from typing import NamedTuple

from xxhash import xxh3_64_intdigest

CHALLENGE, MEMBERS, STATEMENT, OBSERVE = 2, 3, 5, 27
START = b"\xc6\x01\x00\x00"


def varint(rest, first=None):
    byte = next(rest) if first is None else first
    return byte if byte < 128 else byte - 128 | varint(rest) << 7


class Packet(NamedTuple):
    cluster: int
    sender: int
    target: int
    body: bytes

    @classmethod
    def read(cls, data):
        cluster, _, sender, target = struct.unpack_from("<IIQQ", data, 4)
        packet = cls(cluster, sender, target, data[28:])
        assert packet.encode() == data, "the header or the checksum has changed"
        return packet

    def encode(self):
        before = START + struct.pack("<I", self.cluster)
        after = struct.pack("<QQ", self.sender, self.target) + self.body
        return before + struct.pack("<I", zlib.crc32(before + after)) + after

    def frames(self, wanted):
        rest = iter(self.body)
        every = [(number, bytes(next(rest) for _ in range(varint(rest)))) for number in rest]
        return [body for number, body in every if number == wanted]

    def with_token(self, challenge):
        """The second OBSERVE, which proves the address."""
        [first], token = self.frames(OBSERVE), challenge.frames(CHALLENGE)[0][:8]
        return self._replace(body=self.body.replace(first, token + first[8:]))

    def record_id(self):
        record = self.frames(MEMBERS)[0]
        return record[3 : 3 + record[2]].decode()

    def digest(self):
        """The digest in the request to compare."""
        [request] = [body for body in self.frames(STATEMENT) if body[0] & 0x1F == 0x11]
        return struct.unpack_from("<Q", request, 5)[0]

    def digest_of_sender(self, watermark):
        """The digest of a new member that is alone."""
        terms = [
            xxh3_64_intdigest(struct.pack("<QQ", self.sender, number), self.cluster << 32 | kind)
            for kind, number in ((1, watermark), (2, 1))
        ]
        return sum(terms) % 2**64
