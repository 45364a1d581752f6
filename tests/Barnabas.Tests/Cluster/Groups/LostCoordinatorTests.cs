using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Messages;
using Barnabas.Tests.Cluster.StateMachines;
using static Barnabas.Tests.Cluster.Groups.GroupFixture;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>
/// Runs seeded histories with lagging replicas and coordinator failovers that lose uncommitted records. An acknowledged offset must never
/// be lost, and a fetch must never return an offset that can still be lost.
/// </summary>
public sealed class LostCoordinatorTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(500)]
    [Trait("Category", "Slow")]
    public void Acknowledged_offsets_survive_coordinator_failover(int first)
    {
        var (acknowledged, lost) = (0, 0);
        for (var seed = first; seed < first + 100; seed++)
        {
            var scenario = new Scenario((ulong)seed);
            for (var step = 0; step < 300; step++)
            {
                scenario.Step();
            }

            acknowledged += scenario.Acknowledgements;
            lost += scenario.LostRecords;
        }

        Assert.True(acknowledged > 1_000 && lost > 100, $"{acknowledged} acknowledged, {lost} lost");
    }

    private sealed class Scenario(ulong seed)
    {
        private const int Groups = 3;
        private readonly Randomness _random = new(seed);
        private readonly GroupFixture _fixture = new(seed: seed) { AutoCommit = false };
        private readonly List<(int Group, long Offset, Awaited<OffsetCommitResponse> Reply)> _commits = [];
        private readonly List<(int Group, long Floor, Awaited<OffsetFetchResponse.OffsetFetchResponseGroup> Reply)> _fetches = [];
        private readonly long[] _acknowledged = [-1, -1, -1];
        private readonly long[] _fetched = [-1, -1, -1];
        private long _next;

        public int Acknowledgements { get; private set; }

        public int LostRecords { get; private set; }

        public void Step()
        {
            var group = _random.Next(Groups);
            switch (_random.Next(8))
            {
                case 0:
                    Replicate();
                    break;
                case 1 when _random.Chance(0.3):
                    LoseCoordinator();
                    break;
                case 2 or 3:
                    _fetches.Add((group, Math.Max(_acknowledged[group], _fetched[group]), _fixture.FetchAll("g" + group)));
                    break;
                default:
                    _commits.Add((group, _next, _fixture.CommitOffset("g" + group, "t", 0, _next++)));
                    break;
            }

            ProcessResponses();
        }

        private void Replicate()
        {
            var log = _fixture.Log;
            log.HighWatermark += _random.Next((int)(log.EndOffset - log.HighWatermark) + 1);
            _fixture.Run(_fixture.Host.Release);
        }

        private void LoseCoordinator()
        {
            var log = _fixture.Log;
            _fixture.Unload(ErrorCode.NotLeaderOrFollower);

            // The next leader has all committed records, and possibly more.
            var end = (int)log.HighWatermark + _random.Next((int)(log.EndOffset - log.HighWatermark) + 1);
            LostRecords += log.Records.Count - end;
            log.Records.RemoveRange(end, log.Records.Count - end);
            log.HighWatermark = Math.Min(log.HighWatermark, end);
            _fixture.Load();
        }

        // Responses arrive in any order, and each is binding from the moment that it arrives.
        private void ProcessResponses()
        {
            foreach (var (group, offset, reply) in _commits.Where(c => c.Reply.HasValue))
            {
                if (GetError(reply) == ErrorCode.None)
                {
                    _acknowledged[group] = Math.Max(_acknowledged[group], offset);
                    Acknowledgements++;
                }
                else
                {
                    Assert.Equal(ErrorCode.NotCoordinator, GetError(reply));
                }
            }

            _commits.RemoveAll(c => c.Reply.HasValue);
            foreach (var (group, floor, reply) in _fetches.Where(f => f.Reply.HasValue && f.Reply.Result.ErrorCode == ErrorCode.None))
            {
                var offset = reply.Result.Topics.Count == 0 ? -1 : reply.Result.Topics[0].Partitions[0].CommittedOffset;
                Assert.True(offset >= floor, $"seed {seed}: g{group} shows {offset} after {floor}");
                _fetched[group] = Math.Max(_fetched[group], offset);
            }

            _fetches.RemoveAll(f => f.Reply.HasValue);
        }
    }
}
