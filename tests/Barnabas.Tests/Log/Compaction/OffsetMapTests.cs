using System.Text;
using Barnabas.Log.Compaction;

namespace Barnabas.Tests.Log.Compaction;

public sealed class OffsetMapTests
{
    /// <summary>These are the first published test vectors of SipHash-128: key 00 to 0f, and messages of ascending bytes.</summary>
    [Theory]
    [InlineData(0, "a3817f04ba25a8e66df67214c7550293")]
    [InlineData(1, "da87c1d86b99af44347659119b22fc45")]
    public void Key_hash_matches_the_SipHash_test_vectors(int length, string expected)
    {
        var hash = new KeyHash(0x0706050403020100UL, 0x0f0e0d0c0b0a0908UL).Compute([.. Enumerable.Range(0, length).Select(i => (byte)i)]);
        var bytes = new byte[16];
        System.Buffers.Binary.BinaryPrimitives.WriteUInt128LittleEndian(bytes, hash);
        Assert.Equal(expected, Convert.ToHexStringLower(bytes));
    }

    [Fact]
    public void Last_offset_wins_and_a_full_map_rejects_new_keys()
    {
        using var map = new OffsetMap(new CleaningMemory(10 * OffsetMap.EntryBytes, 0.5, 1), new KeyHash(3, 4), 1_000_000);
        Assert.Equal(5, map.Capacity);
        for (var i = 0; i < 5; i++)
        {
            Assert.True(map.TryPut(Key(i), i));
        }

        Assert.False(map.TryPut(Key(5), 5));
        Assert.True(map.TryPut(Key(2), 6));
        Assert.Equal([0L, 1, 6, 3, 4, -1], Enumerable.Range(0, 6).Select(i => map.GetOffset(Key(i))));
    }

    [Theory, InlineData(0), InlineData(1), InlineData(9), InlineData(100_000)]
    public void Map_accepts_the_number_of_keys_that_it_was_sized_for(int count)
    {
        using var map = new OffsetMap(CleaningMemory.Default, new KeyHash(5, 6), count);
        for (var i = 0; i < count; i++)
        {
            Assert.True(map.TryPut(Key(i), i));
        }

        Assert.Equal(count, map.Count);
        Assert.All(Enumerable.Range(0, count), i => Assert.Equal(i, map.GetOffset(Key(i))));
    }

    [Fact]
    public void Map_keeps_a_free_slot_if_it_gets_more_keys_than_it_was_sized_for()
    {
        using var map = new OffsetMap(CleaningMemory.Default, new KeyHash(5, 6), 1);

        // The 16th key would fill the smallest table, and a search for any other key would then never end.
        Assert.Equal(15, Enumerable.Range(0, 16).Count(i => map.TryPut(Key(i), i)));
        Assert.Equal(-1, map.GetOffset(Key(16)));
    }

    private static byte[] Key(int number) => Encoding.ASCII.GetBytes($"key number {number}");
}
