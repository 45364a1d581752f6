using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Broker.Raft.MetadataFetching;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Raft;
using Barnabas.Cluster.Raft.Replay;
using Barnabas.Messages;
using Barnabas.Tests.Cluster.Controller;
using Barnabas.Tests.Corruption;

namespace Barnabas.Tests.Broker.Raft;

/// <summary>
/// A follower that obeys the leader's fetch responses ends up with the leader's log, despite restarts, snapshots that replace the start of
/// the log, and power failures that lose records which the follower already has.
/// </summary>
public sealed class FollowedLogTests
{
    [Fact]
    public void Follower_converges_on_the_leaders_log_and_never_truncates_committed_records()
    {
        var seen = new Dictionary<string, int>();
        for (var seed = 1UL; seed <= 40; seed++)
        {
            using var scenario = new Scenario(seed, seen);
            try
            {
                scenario.Run();
            }
            catch (Exception exception)
            {
                throw new InvalidOperationException($"seed {seed}: {exception.Message}", exception);
            }
        }

        // The runs prove little unless every kind of event occurs often.
        foreach (var kind in new[] { "records", "snapshot", "cut", "other epoch" })
        {
            Assert.True(seen.GetValueOrDefault(kind) > 20, $"{kind}: {seen.GetValueOrDefault(kind)} times");
        }
    }

    /// <summary>One run, determined by its seed. Truncating below the high watermark fails an assertion in the replica.</summary>
    private sealed class Scenario : IDisposable
    {
        private const string FollowerRoot = "/follower";
        private readonly Randomness _random;
        private readonly Dictionary<string, int> _seen;
        private readonly QuorumFixture _leader;
        private readonly MemoryDisk _disk = new();
        private readonly MetadataPublisher _publisher = new();
        private MemoryDisk _synced;
        private MetadataReplica _replica;
        private int _epoch,
            _topics;

        public Scenario(ulong seed, Dictionary<string, int> seen)
        {
            (_random, _seen) = (new Randomness(seed), seen);
            var config = new MetadataLogConfig(SegmentBytes: 2000, SnapshotAfterBytes: 1500, RetentionBytes: 4000);
            var disk = new MemoryDisk();
            _leader = new QuorumFixture(log: config, seed: seed) { Disk = disk };
            disk.CreateDirectory(_leader.Root);
            _leader.Format().Start().Register();
            _synced = disk.Copy();
            _disk.CreateDirectory(FollowerRoot);
            _replica = Load();
        }

        private string Directory => Path.Join(FollowerRoot, MetadataLog.DirectoryName);

        public void Run()
        {
            for (var step = 0; step < 150; step++)
            {
                Step();
            }

            Finish();
        }

        public void Dispose() => _leader.Dispose();

        private void Step()
        {
            switch (_random.Next(20))
            {
                case 0:
                    // The leader loses its unsynced records.
                    _leader.Disk = _synced.Copy();
                    _leader.Start();
                    _leader.Register();
                    break;
                case 1:
                    _replica.Log.Close();
                    _replica = Load();
                    break;
                case < 6:
                    _leader.Host.Pump();
                    break;
                case < 11:
                    // This change is appended but not synced before the next step.
                    _leader.BeginSend<CreateTopicsResponse>(QuorumFixture.CreateTopicRequest($"t{_topics++}"), (_, _) => { });
                    _leader.Host.Run(_leader.Driver.Loop);
                    return;
                default:
                    Fetch();
                    return;
            }

            _synced = ((MemoryDisk)_leader.Disk).Copy();
        }

        private void Finish()
        {
            _leader.Host.Pump();
            for (var fetches = 0; _replica.Log.HighWatermark < _leader.Driver.Status.EndOffset; fetches++)
            {
                Assert.True(fetches < 100, "the follower does not reach the log end");
                Fetch();
            }

            Assert.Equal(_leader.Fingerprint(), QuorumFixture.Fingerprint(_publisher.Image));
            var (log, copy) = (ReadLog(_leader.Disk, _leader.MetadataDirectory), ReadLog(_disk, Directory));

            // Either log may start after a newer snapshot.
            var common = Math.Min(log.Length, copy.Length);
            Assert.True(log.AsSpan(^common..).SequenceEqual(copy.AsSpan(^common..)), "the logs differ");
        }

        private static byte[] ReadLog(IDisk disk, string directory) =>
            [
                .. disk.List(directory)
                    .Where(entry => entry.Name.EndsWith(".log", StringComparison.Ordinal))
                    .SelectMany(entry => ((MemoryDisk)disk).Get(Path.Join(directory, entry.Name))),
            ];

        private MetadataReplica Load() =>
            MetadataLoader.Load(new MetadataLocation(_disk, FollowerRoot, new MetadataLogConfig(), Assert.Fail), _publisher, 1).Replica;

        private void Fetch()
        {
            var result = FetchFromLeader();
            if (result.Error != ErrorCode.None)
            {
                Assert.Equal(ErrorCode.FencedLeaderEpoch, result.Error);
                _epoch = result.Status.LeaderEpoch;
                Count("other epoch");
            }
            else if (result.Validation.Snapshot is { } id)
            {
                Download(id);
                _replica.ResetToSnapshot(id, new VoterHistory(), 1);
                _replica.Commit(id.EndOffset);
                Count("snapshot");
            }
            else if (result.Validation.Diverging is { } end)
            {
                var local = _replica.Log.View.Epochs.GetEndOffset(end.Epoch, _replica.Log.EndOffset);
                _replica.TruncateTo(Math.Min(local.StartOffset, end.StartOffset));
                Count("cut");
            }
            else
            {
                if (result.Records.Length > 0)
                {
                    _replica.Append(result.Records, null, 1);
                    Count("records");
                }

                var committed = Math.Min(result.Status.HighWatermark, _replica.Log.EndOffset);
                if (committed > _replica.Log.HighWatermark)
                {
                    _replica.Commit(committed);
                }
            }
        }

        // Fetches without running the loop that syncs.
        private MetadataFetchResult FetchFromLeader()
        {
            MetadataFetchResult? result = null;
            _leader.Driver.Fetches.Submit(
                new MetadataFetchCall
                {
                    From = new ReplicaKey(2, new Uuid(8, 8)),
                    Request = new LogFetch(_epoch, _replica.Log.EndOffset, _replica.LastEpoch),
                    HighWatermark = _replica.Log.HighWatermark,
                    MaxWaitMs = 0,
                    MaxBytes = _random.Next(3000),
                    Done = response => result = response,
                }
            );
            _leader.Host.Run(_leader.Driver.Loop);
            _leader.Host.Run(_leader.Driver.ReadLoop);
            _leader.Host.Run(_leader.Driver.Loop);
            Assert.NotNull(result);
            return result;
        }

        private void Download(SnapshotId id)
        {
            var file = ((MemoryDisk)_leader.Disk).Get(Path.Join(_leader.MetadataDirectory, id.FileName));
            using var download = new SnapshotDownload(_disk, Directory, id);
            while (!download.IsDone)
            {
                var (from, to) = ((int)download.Position, (int)Math.Min(file.Length, download.Position + 700));
                download.WriteChunk(
                    new()
                    {
                        SnapshotId = new() { EndOffset = id.EndOffset, Epoch = id.Epoch },
                        Size = file.Length,
                        Position = from,
                        UnalignedRecords = file[from..to],
                    }
                );
            }
        }

        private void Count(string kind) => _seen[kind] = _seen.GetValueOrDefault(kind) + 1;
    }
}
