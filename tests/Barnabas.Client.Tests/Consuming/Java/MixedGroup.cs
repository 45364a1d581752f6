using Barnabas.Client.Administering;
using Barnabas.Client.Consuming.Assignors;
using Barnabas.Client.Tests.Support;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Consuming.Java;

/// <summary>A group in which consumers of this library and of Java are members together, over topics that it has for itself. Owned by its test.</summary>
internal sealed class MixedGroup
{
    private const int Partitions = 4, RecordsOfBatch = 5;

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

    /// <summary>A group that nobody has joined.</summary>
    public MixedGroup(BrokersFixture brokers, BrokerKind kind, JavaMembers java, params string[] topics)
    {
        (_brokers, _kind, _java, _name) = (brokers, kind, java, brokers.NewTopic(kind));
        _admin = Admins.To(brokers.Port(kind));
        _topics = [.. topics.Select(topic => $"{_name}-{topic}")];
        _writtenTo = _topics.ToDictionary(topic => topic, _ => new List<string>());
        foreach (var topic in _topics)
        {
            BrokersFixture.MakeTopic(brokers.Port(kind), topic, Partitions);
        }
    }

    /// <summary>A member of this library joins.</summary>
    /// <param name="protocol"><c>consumer</c>, or for the classic protocol the names of its assignors.</param>
    /// <param name="topics">What it reads.</param>
    public Reader Join(string protocol, params string[] topics)
    {
        var settings = Reader.Member(_name, protocol == "consumer", member => member with
        {
            Assignors = protocol == "consumer" ? [] : [.. protocol.Split(',').Select(AssignorOf)],
        });
        var consumer = new Consumer<string, string>(_brokers.Connect(_kind), settings);
        consumer.Subscribe(Named(topics));
        var reader = new Reader(consumer);
        _readers.Add(reader);
        _members[reader] = Named(topics);
        return reader;
    }

    /// <inheritdoc cref="Join"/>
    public JavaMember JoinJava(string protocol, params string[] topics)
    {
        var member = _java.Join(_brokers.Port(_kind), _name, protocol, Named(topics));
        _javaMembers.Add(member);
        _members[member] = Named(topics);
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
    /// Writes records, and waits until each partition that somebody reads is one member's, each member has some, and everything there is read.
    /// </summary>
    public void Settle()
    {
        foreach (var at in All())
        {
            string[] values = [.. Enumerable.Range(_written, RecordsOfBatch).Select(value => value.ToString())];
            WrittenRecords.Write(_brokers.Port(_kind), at.Topic, at.Partition, values);
            _writtenTo[at.Topic].AddRange(values);
            _written += RecordsOfBatch;
        }

        var topics = _members.Values.SelectMany(topics => topics).ToHashSet();
        string[] wanted = [.. All().Where(at => topics.Contains(at.Topic)).Select(at => at.ToString()).Order()];
        Until(() => _members.Keys.Select(Owned).ToList() is var owned && owned.All(has => has.Any())
            && owned.SelectMany(has => has).Order().SequenceEqual(wanted) && !topics.SelectMany(topic => _writtenTo[topic]).Except(Read()).Any());

        // A member that has yet to hear of the last change loses everything, and reads it again, where Kafka makes a classic group of it meanwhile.
        Until(() => _admin.Groups.DescribeAsync(_name).GetAwaiter().GetResult().State == GroupState.Stable);
    }

    /// <summary>Waits until everything was read; then all leave, and nothing was read twice, and everything is committed.</summary>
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
        await using var look = new Consumer<string, string>(_brokers.Connect(_kind), Reader.Member(_name));
        foreach (var at in All())
        {
            Assert.Equal((at, await look.GetEndOffsetAsync(at)), (at, await look.GetCommittedOffsetAsync(at)));
        }
    }

    private static IEnumerable<string> Owned(object member) =>
        member is Reader reader ? reader.Consumer.Assignment.Select(at => at.ToString()) : ((JavaMember)member).Owned;

    private static Assignor AssignorOf(string name) => name switch
    {
        "range" => new RangeAssignor(),
        "roundrobin" => new RoundRobinAssignor(),
        "sticky" => new StickyAssignor(),
        _ => new CooperativeStickyAssignor(),
    };

    private IEnumerable<TopicPartition> All() => _topics.SelectMany(topic => Enumerable.Range(0, Partitions).Select(p => new TopicPartition(topic, p)));

    private IEnumerable<string> Read() => _readers.SelectMany(reader => reader.Done).Concat(_javaMembers.SelectMany(member => member.Read));

    private string[] Named(string[] topics) => [.. topics.Select(topic => $"{_name}-{topic}")];

    private void Until(Func<bool> condition)
    {
        try
        {
            Patiently.Until(condition);
        }
        catch (TimeoutException)
        {
            var members = _members.Keys.Select(member => $"{member.GetType().Name}: {string.Join(' ', Owned(member))}");
            Assert.Fail($"{_written} written, {Read().Count()} read\n{string.Join('\n', members)}\n{_java.Errors}");
        }
    }
}
