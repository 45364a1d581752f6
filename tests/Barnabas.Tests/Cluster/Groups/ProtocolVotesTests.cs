using Barnabas.Cluster.Groups.Classic;
using Barnabas.Shared;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Checks the cost of counting the protocols of a classic group's members.</summary>
public sealed class ProtocolVotesTests
{
    // Counting takes a fraction of a second. Comparing all pairs of names would block the shard for many minutes.
    [Fact]
    public async Task Long_protocol_list_is_counted_without_comparing_all_pairs()
    {
        var (votes, member) = (new ProtocolVotes(), new ClassicMember("m", null, "cl", "/127.0.0.1"));
        for (var i = 0; i <= 500_000; i++)
        {
            member.Protocols.Add(new() { Name = $"p{i % 500_000}" });
        }

        await Task.Run(() => votes.Add(member)).WaitAsync(Polling.Limit);
        Assert.Equal("p0", votes.Select([member], member));
    }
}
