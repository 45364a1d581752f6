using Barnabas.Base;
using Barnabas.Broker.Schemas;
using Barnabas.Cluster.Schemas;
using Barnabas.Simulation.Checkers;
using Barnabas.Simulation.Clusters;

namespace Barnabas.Simulation.Features.Clients;

/// <summary>Registers schemas on random brokers, through the storage below the REST API. Owned by the simulator's thread.</summary>
internal sealed class SchemaWorkload(WholeClusterWorld cluster)
{
    public const string LostRace = "outdated schema append",
        InvalidKey = "key with an unknown schema rejected";

    /// <summary>The start of a key whose schema ID is never registered.</summary>
    public static readonly string UnknownPrefix = FormatPrefix(int.MaxValue);

    private const string KeySubject = WholeClusterWorld.Topic + "-key";

    private readonly Dictionary<int, string> _acknowledged = [];
    private int _attempts;

    /// <summary>The start of a key with the latest acknowledged schema of the main topic, or null before the first.</summary>
    public string? KeyPrefix { get; private set; }

    public void Start()
    {
        foreach (
            var host in cluster.Hosts.Where(host =>
                cluster.IsWriting && host.Node is { IsOpen: true, Broker: not null } && cluster.Random.Chance(0.6)
            )
        )
        {
            Register(host.Node!.Broker.Schemas);
        }

        cluster.Events.After(cluster.Random.Next(400_000), Start);
    }

    public void AwaitProgress()
    {
        var before = _acknowledged.Count;
        cluster.RunUntil(() => !cluster.IsWriting || _acknowledged.Count > before, "the healed cluster registers a schema");
    }

    private static string FormatPrefix(int id) =>
        $"\0{(char)(byte)(id >> 24)}{(char)(byte)(id >> 16)}{(char)(byte)(id >> 8)}{(char)(byte)id}";

    private void Register(BrokerSchemas schemas)
    {
        var (expected, subject) = (
            _acknowledged.ToArray(),
            KeyPrefix is null || cluster.Random.Chance(0.2) ? KeySubject : $"s{_attempts++}"
        );
        schemas.CatchUp(problem =>
        {
            if (problem is not null)
            {
                return;
            }

            var snapshot = schemas.Current;
            foreach (var (known, name) in expected)
            {
                Invariant.SchemaIdKept.Require(snapshot.State.FindById(known)?.Subject == name, $"a broker lacks the ID {known} of {name}");
            }

            var id = snapshot.State.HighestId + 1;
            var number = snapshot.State.ListVersions(subject, includesDeleted: true).Count() + 1;
            var version = SchemaVersion.Create(subject, number, id, Guid.Empty, new(SchemaContent.DefaultType, $"{subject}{number}", []));
            schemas.Append(snapshot, [version.ToRecord()], error =>
            {
                Invariant.SchemaIdKept.Require(
                    error != ErrorCode.None || _acknowledged.TryAdd(id, subject),
                    $"the ID {id} was assigned twice"
                );
                KeyPrefix = error == ErrorCode.None && subject == KeySubject ? FormatPrefix(id) : KeyPrefix;
                if (error == BrokerSchemas.Outdated && id > 1)
                {
                    cluster.Faults.Add(LostRace);
                }
            });
        });
    }
}
