using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;

namespace Barnabas.Tests.Cluster.Metadata;

public sealed class PersistentMapTests
{
    [Theory]
    [InlineData(1UL)]
    [InlineData(2UL)]
    [InlineData(3UL)]
    public void Earlier_versions_of_the_map_are_unchanged_by_updates(ulong seed)
    {
        var random = new Randomness(seed);
        var map = PersistentMap<int, string>.Empty(Comparer<int>.Default);
        var model = new SortedDictionary<int, string>();
        var versions = new List<(PersistentMap<int, string> Map, KeyValuePair<int, string>[] Entries)>();
        for (var step = 0; step < 3000; step++)
        {
            var key = random.Next(400);
            if (random.Chance(0.4))
            {
                map = map.Remove(key);
                model.Remove(key);
            }
            else
            {
                map = map.Set(key, $"{key}/{step}");
                model[key] = $"{key}/{step}";
            }

            Assert.Equal(model.Count, map.Count);
            if (step % 100 == 0)
            {
                versions.Add((map, [.. model]));
            }
        }

        Assert.All(versions, version => Assert.Equal(version.Entries, version.Map.Entries));
        foreach (var (before, after) in versions.Zip(versions.Skip(1)).Append((versions[^1], versions[0])))
        {
            Assert.Equal(Differences(before.Map, after.Map), before.Map.ChangesTo(after.Map));
        }

        Assert.Equal(model.Where(pair => pair.Key >= 200).Select(pair => pair.Value), map.ValuesFrom(200));
        Assert.All(Enumerable.Range(-1, 402), key => Assert.Equal(model.GetValueOrDefault(key), map.Find(key)));
    }

    [Fact]
    public void Ascending_keys_keep_the_tree_shallow()
    {
        var map = PersistentMap<int, string>.Empty(Comparer<int>.Default);
        var comparer = new CountingComparer();
        var counted = PersistentMap<int, string>.Empty(comparer);
        for (var i = 0; i < 50_000; i++)
        {
            counted = counted.Set(i, "");
        }

        comparer.Count = 0;
        Assert.NotNull(counted.Find(37));
        Assert.True(comparer.Count <= 23, $"{comparer.Count} comparisons for one of 50,000 keys");
        Assert.Equal(0, map.Count);

        var changed = counted.Set(25_000, "new").Set(60_000, "added").Remove(1);
        comparer.Count = 0;
        Assert.Equal([("", null), ("", "new"), (null, "added")], counted.ChangesTo(changed));
        Assert.True(comparer.Count <= 300, $"{comparer.Count} comparisons for three changes among 50,000 keys");
    }

    private static IEnumerable<(string?, string?)> Differences(PersistentMap<int, string> before, PersistentMap<int, string> after) =>
        Enumerable.Range(0, 400).Select(key => (before.Find(key), after.Find(key))).Where(pair => !ReferenceEquals(pair.Item1, pair.Item2));

    private sealed class CountingComparer : IComparer<int>
    {
        public int Count { get; set; }

        public int Compare(int x, int y)
        {
            Count++;
            return x.CompareTo(y);
        }
    }
}
