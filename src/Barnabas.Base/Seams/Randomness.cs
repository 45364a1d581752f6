using System.Numerics;

namespace Barnabas.Base.Seams;

/// <summary>
/// A seeded random number generator (xoshiro256**). Owned by its creator; not thread-safe. Each component has a separate stream, so that an
/// extra draw in one component does not change the numbers that other components get.
/// </summary>
public sealed class Randomness
{
    private ulong _a,
        _b,
        _c,
        _d;

    /// <summary>Creates a stream that depends only on the seed.</summary>
    public Randomness(ulong seed)
    {
        _a = Mix(ref seed);
        _b = Mix(ref seed);
        _c = Mix(ref seed);
        _d = Mix(ref seed);
    }

    /// <summary>Derives an independent stream.</summary>
    public Randomness Split() => new(NextUInt64());

    public ulong NextUInt64()
    {
        var result = BitOperations.RotateLeft(_b * 5, 7) * 9;
        var t = _b << 17;
        _c ^= _a;
        _d ^= _b;
        _b ^= _c;
        _a ^= _d;
        _c ^= t;
        _d = BitOperations.RotateLeft(_d, 45);
        return result;
    }

    /// <summary>Returns a number from 0 to <paramref name="bound"/> - 1.</summary>
    public int Next(int bound) => (int)(((NextUInt64() >> 32) * (ulong)bound) >> 32);

    /// <summary>Returns true with the given probability, from 0 to 1.</summary>
    public bool Chance(double chance) => (NextUInt64() >> 11) * (1.0 / (1UL << 53)) < chance;

    /// <summary>Returns a random ID that Kafka does not reserve, and whose text does not start with '-'.</summary>
    public Uuid NextUuid()
    {
        while (true)
        {
            var id = new Uuid((NextUInt64() & ~0xF000UL) | 0x4000UL, (NextUInt64() & ~(3UL << 62)) | (2UL << 62));
            if (!id.IsReserved && (id.High >> 58) != 62)
            {
                return id;
            }
        }
    }

    private static ulong Mix(ref ulong state)
    {
        var z = state += 0x9E3779B97F4A7C15UL;
        z = (z ^ (z >> 30)) * 0xBF58476D1CE4E5B9UL;
        z = (z ^ (z >> 27)) * 0x94D049BB133111EBUL;
        return z ^ (z >> 31);
    }
}
