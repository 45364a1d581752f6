using Barnabas.Client.Administering;
using Barnabas.Client.Consuming.Assignors;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Consuming.Java;

/// <summary>A group of Barnabas and Java consumers, with dedicated topics. Owned by its test.</summary>
internal sealed class MixedGroup
{
    private const int Partitions = 4,
        RecordsPerBatch = 5;

    private readonly BrokersFixture _brokers;
    private readonly BrokerKind _kind;
    private readonly JavaMembers _java;
    private readonly string _name;
    private readonly string[] _topics;
    private readonly Dictionary<object, string[]> _members = [];
    private readonly List<Reader> _readers = [];
    private readonly List<JavaMember> _javaMembers = [];
    private readonly Dictionary<string, List<string>> _writtenTo;
    private readonly Admin _admin;
    private int _written;

    /// <summary>Creates the topics of an empty group.</summary>
    public MixedGroup(BrokersFixture brokers, BrokerKind kind, JavaMembers java, params string[] topics)
    {
        (_brokers, _kind, _java, _name) = (brokers, kind, java, brokers.NewTopic(kind));
        _admin = Admins.To(brokers.Port(kind));
        _topics = [.. topics.Select(topic => $"{_name}-{topic}")];
        _writtenTo = _topics.ToDictionary(topic => topic, _ => new List<string>());
        foreach (var topic in _topics)
        {
            BrokersFixture.CreateTopic(brokers.Port(kind), topic, Partitions);
        }
    }

    /// <summary>Starts a Barnabas consumer.</summary>
    /// <param name="protocol"><c>consumer</c>, or the assignor names for the classic protocol.</param>
    /// <param name="topics">The subscribed topics.</param>
    public Reader Join(string protocol, params string[] topics)
    {
        var settings = Reader.Member(_name, protocol == "consumer", member =>
            member with
            {
                Assignors = protocol == "consumer" ? [] : [.. protocol.Split(',').Select(CreateAssignor)],
            }
        );
        var consumer = new Consumer<string, string>(_brokers.Connect(_kind), settings);
        consumer.Subscribe(GetTopicNames(topics));
        var reader = new Reader(consumer);
        _readers.Add(reader);
        _members[reader] = GetTopicNames(topics);
        return reader;
    }

    /// <inheritdoc cref="Join"/>
    public JavaMember JoinJava(string protocol, params string[] topics)
    {
        var member = _java.Join(_brokers.Port(_kind), _name, protocol, GetTopicNames(topics));
        _javaMembers.Add(member);
        _members[member] = GetTopicNames(topics);
        return member;
    }

    public async Task LeaveAsync(Reader reader)
    {
        await reader.DisposeAsync();
        await reader.Loop;
        _members.Remove(reader);
    }

    public void Leave(JavaMember member)
    {
        member.Leave();
        Until(() => member.HasLeft);
        _members.Remove(member);
    }

    /// <summary>
    /// Produces records, then waits until each subscribed partition has one owner, each member has partitions, and all records are read.
    /// </summary>
    public void Settle()
    {
        foreach (var at in All())
        {
            string[] values = [.. Enumerable.Range(_written, RecordsPerBatch).Select(value => value.ToString())];
            WrittenRecords.Write(_brokers.Port(_kind), at.Topic, at.Partition, values);
            _writtenTo[at.Topic].AddRange(values);
            _written += RecordsPerBatch;
        }

        var topics = _members.Values.SelectMany(topics => topics).ToHashSet();
        string[] expected = [.. All().Where(at => topics.Contains(at.Topic)).Select(at => at.ToString()).Order()];
        Until(() =>
            _members.Keys.Select(Owned).ToList() is var owned
            && owned.All(partitions => partitions.Any())
            && owned.SelectMany(partitions => partitions).Order().SequenceEqual(expected)
            && !topics.SelectMany(topic => _writtenTo[topic]).Except(Read()).Any()
        );

        // If Kafka downgrades the group before a member has seen the last change, that member loses its partitions and rereads them.
        Until(() => _admin.Groups.DescribeAsync(_name).GetAwaiter().GetResult().State == GroupState.Stable);
    }

    /// <summary>
    /// Waits until all records are read and stops all members. Then asserts that no record was read twice, and that all offsets are
    /// committed.
    /// </summary>
    public async Task EndAsync()
    {
        Until(() => Read().Count() >= _written);
        foreach (var reader in _members.Keys.OfType<Reader>().ToArray())
        {
            await LeaveAsync(reader);
        }

        foreach (var member in _members.Keys.OfType<JavaMember>().ToArray())
        {
            Leave(member);
        }

        Assert.Equal(Enumerable.Range(0, _written), Read().Select(int.Parse).Order());
        await _admin.DisposeAsync();
        await using var verifier = new Consumer<string, string>(_brokers.Connect(_kind), Reader.Member(_name));
        foreach (var at in All())
        {
            Assert.Equal((at, await verifier.GetEndOffsetAsync(at)), (at, await verifier.GetCommittedOffsetAsync(at)));
        }
    }

    private static IEnumerable<string> Owned(object member) =>
        member is Reader reader ? reader.Consumer.Assignment.Select(at => at.ToString()) : ((JavaMember)member).Owned;

    private static Assignor CreateAssignor(string name) =>
        name switch
        {
            "range" => new RangeAssignor(),
            "roundrobin" => new RoundRobinAssignor(),
            "sticky" => new StickyAssignor(),
            _ => new CooperativeStickyAssignor(),
        };

    private IEnumerable<TopicPartition> All() =>
        _topics.SelectMany(topic => Enumerable.Range(0, Partitions).Select(p => new TopicPartition(topic, p)));

    private IEnumerable<string> Read() =>
        _readers.SelectMany(reader => reader.Handled).Concat(_javaMembers.SelectMany(member => member.Read));

    private string[] GetTopicNames(string[] topics) => [.. topics.Select(topic => $"{_name}-{topic}")];

    private void Until(Func<bool> condition)
    {
        try
        {
            Polling.Until(condition);
        }
        catch (TimeoutException)
        {
            var members = _members.Keys.Select(member => $"{member.GetType().Name}: {string.Join(' ', Owned(member))}");
            Assert.Fail($"{_written} written, {Read().Count()} read\n{string.Join('\n', members)}\n{_java.Errors}");
        }
    }
}
