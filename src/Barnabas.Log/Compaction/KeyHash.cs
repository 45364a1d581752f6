using System.Buffers.Binary;
using System.Numerics;

namespace Barnabas.Log.Compaction;

/// <summary>
/// SipHash-2-4 with a 128-bit result. A collision between two keys would make compaction lose a record, so the hash is wide enough to rule
/// out accidental collisions, and keyed so that clients cannot construct one. Immutable.
/// </summary>
/// <param name="SecretLow">The low half of the secret, which is new for each compaction.</param>
/// <param name="SecretHigh">The high half of the secret.</param>
public readonly record struct KeyHash(ulong SecretLow, ulong SecretHigh)
{
    internal UInt128 Compute(ReadOnlySpan<byte> key)
    {
        var state = new State
        {
            A = SecretLow ^ 0x736f6d6570736575UL,
            B = SecretHigh ^ 0x646f72616e646f6dUL ^ 0xee,
            C = SecretLow ^ 0x6c7967656e657261UL,
            D = SecretHigh ^ 0x7465646279746573UL,
        };
        var remaining = key;
        for (; remaining.Length >= 8; remaining = remaining[8..])
        {
            state.Absorb(BinaryPrimitives.ReadUInt64LittleEndian(remaining));
        }

        var last = (ulong)(byte)key.Length << 56;
        for (var i = 0; i < remaining.Length; i++)
        {
            last |= (ulong)remaining[i] << (8 * i);
        }

        state.Absorb(last);
        state.C ^= 0xee;
        var low = state.Finish();
        state.B ^= 0xdd;
        return new UInt128(state.Finish(), low);
    }

    private struct State
    {
        public ulong A,
            B,
            C,
            D;

        public void Absorb(ulong word)
        {
            D ^= word;
            Round();
            Round();
            A ^= word;
        }

        public ulong Finish()
        {
            Round();
            Round();
            Round();
            Round();
            return A ^ B ^ C ^ D;
        }

        private void Round()
        {
            A += B;
            C += D;
            B = BitOperations.RotateLeft(B, 13) ^ A;
            D = BitOperations.RotateLeft(D, 16) ^ C;
            A = BitOperations.RotateLeft(A, 32);
            C += B;
            A += D;
            B = BitOperations.RotateLeft(B, 17) ^ C;
            D = BitOperations.RotateLeft(D, 21) ^ A;
            C = BitOperations.RotateLeft(C, 32);
        }
    }
}
