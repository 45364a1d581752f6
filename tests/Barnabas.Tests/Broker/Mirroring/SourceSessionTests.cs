using Barnabas.Base;
using Barnabas.Broker.Mirroring.Fetching;
using Barnabas.Protocol.Fetching;

namespace Barnabas.Tests.Broker.Mirroring;

/// <summary>Tests which partitions a mirror's fetch request visits and lists.</summary>
public sealed class SourceSessionTests
{
    private readonly OutgoingFetchSession _outgoing = new();
    private readonly SourceSession<CountingPartition> _session;

    public SourceSessionTests() => _session = new(_outgoing);

    [Fact]
    public void Idle_partitions_are_not_visited()
    {
        var partitions = Start(1_000);
        partitions.ForEach(partition => partition.Visits = 0);
        for (var offset = 1; offset <= 10; offset++)
        {
            _session.Accept(partitions[500].Key, hasRecords: false)!.Offset = offset;
            Assert.Equal($"500@{offset}", Fetch());
        }

        Assert.Same(partitions[500], Assert.Single(partitions, partition => partition.Visits > 0));
        partitions[500].Visits = 0;
        Assert.Equal("", Fetch());
        Assert.Equal(0, partitions[500].Visits);
    }

    [Fact]
    public void Busy_partition_is_requested_again_when_it_is_ready()
    {
        var partitions = Start(2);
        _session.Accept(partitions[0].Key, hasRecords: false)!.IsReady = false;
        Assert.Equal("-0", Fetch());
        Assert.Equal("", Fetch());
        _session.Accept(partitions[1].Key, hasRecords: false)!.IsReady = false;
        Assert.Null(Fetch());
        partitions[0].IsReady = true;
        Assert.Equal("0@0 -1", Fetch());
    }

    [Fact]
    public void Partitions_join_and_leave_within_the_session()
    {
        _session.Remove(Start(2)[0]);
        _session.Add(new CountingPartition(2));
        Assert.Equal("2@0 -0", Fetch());
    }

    [Fact]
    public void Partition_that_joins_again_ignores_the_response_and_restarts_the_session()
    {
        var partition = Start(2)[1];
        _session.Remove(partition);
        _session.Add(partition);
        Assert.Null(_session.Accept(partition.Key, hasRecords: false));
        Assert.Equal("0@0 1@0", Fetch());
    }

    [Fact]
    public void Lost_session_lists_all_partitions()
    {
        Start(2);
        _outgoing.Restart();
        Assert.Equal("0@0 1@0", Fetch());
    }

    [Fact]
    public void Full_request_lists_the_partitions_that_have_returned_records_last()
    {
        var partitions = Start(3);
        foreach (var (served, expected) in (ReadOnlySpan<(int, string)>)[(0, "1@0 2@0 0@0"), (1, "2@0 0@0 1@0")])
        {
            partitions.ForEach(partition => _session.Accept(partition.Key, hasRecords: partition == partitions[served]));
            _outgoing.OnResponse(id: 0);
            Assert.Equal(expected, Fetch());
        }
    }

    [Fact]
    public void Gap_check_keeps_the_changes_of_other_partitions()
    {
        var partitions = Start(3);
        _session.Accept(partitions[0].Key, hasRecords: false)!.Offset = 5;
        _session.Accept(partitions[1].Key, hasRecords: false)!.Gap = new GapCheck(default, 1, 1);
        Assert.Equal("1@0", Fetch());
        partitions[1].Gap = null;
        Assert.Equal("0@5", Fetch());
    }

    private List<CountingPartition> Start(int count)
    {
        var partitions = Enumerable.Range(0, count).Select(index => new CountingPartition(index)).ToList();
        partitions.ForEach(_session.Add);
        Fetch();
        return partitions;
    }

    // Returns the request's partitions as INDEX@OFFSET, and the forgotten ones as -INDEX.
    private string? Fetch()
    {
        if (_session.BuildRequest(maxWaitMs: 500, maxBytes: 1) is not { } request)
        {
            return null;
        }

        _outgoing.OnResponse(id: 1);
        var listed = request.Topics.SelectMany(topic => topic.Partitions, (_, each) => $"{each.Partition}@{each.FetchOffset}");
        var forgotten = request.ForgottenTopicsData.SelectMany(topic => topic.Partitions, (_, index) => $"-{index}");
        return string.Join(' ', listed.Concat(forgotten));
    }

    private sealed class CountingPartition(int index) : ISessionPartition
    {
        public int Visits { get; set; }

        public long Offset { get; set; }

        public (Uuid TopicId, int Partition) Key => Visit((Uuid.Zero, index));

        public bool IsReady
        {
            get => Visit(field);
            set;
        } = true;

        public GapCheck? Gap
        {
            get => Visit(field);
            set;
        }

        public SourcePosition Position => Visit(new SourcePosition(Offset, -1, 0));

        private T Visit<T>(T value)
        {
            Visits++;
            return value;
        }
    }
}
