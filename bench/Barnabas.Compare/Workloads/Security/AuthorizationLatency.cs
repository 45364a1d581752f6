using Barnabas.Messages;

namespace Barnabas.Compare.Workloads.Security;

/// <summary>Measures the latency of a Metadata request for all topics. Stateless.</summary>
internal static class AuthorizationLatency
{
    /// <summary>The settings of a broker with an authorizer.</summary>
    public const string Settings =
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:admin "
        + "barnabas.authorizer.shadow=false allow.everyone.if.no.acl.found=true";

    private const int Topics = 500,
        AclsPerUser = 10,
        AclsPerRequest = 1_000;
    private const sbyte Topic = 2,
        Literal = 3,
        Prefixed = 4,
        Read = 3,
        Allow = 3;

    public static (Metric, double)[] Run(Contender contender)
    {
        using var client = new LoadClient(contender.Port);
        var latenciesMs = new List<double>();
        Loads.Repeat(contender, threads: 1, _ =>
        {
            latenciesMs.Add(1000 * Wait.Time(() => RequestMetadata(client)));
            return 1;
        });
        return Loads.GetLatencies(latenciesMs);
    }

    /// <summary>Creates the topics, and ACLs for many users. The benchmark's principal gets both literal and prefixed ACLs.</summary>
    public static void Prepare(Contender contender, int aclCount)
    {
        using var client = new LoadClient(contender.Port);
        for (var i = 0; i < Topics; i++)
        {
            client.CreateTopic($"topic-{i % 50}-{i}", 1);
        }

        var all = Enumerable
            .Range(0, aclCount)
            .Select(i => new CreateAclsRequest.AclCreation
            {
                ResourceType = Topic,
                ResourceName = i < 50 ? $"topic-{i}-" : $"topic-{i % 50}-{i % Topics}",
                ResourcePatternType = i < 50 ? Prefixed : Literal,
                Principal = i < Topics ? "User:ANONYMOUS" : $"User:user-{i / AclsPerUser}",
                Host = "*",
                Operation = Read,
                PermissionType = Allow,
            });
        foreach (var chunk in all.Chunk(AclsPerRequest))
        {
            foreach (var result in client.Call<CreateAclsResponse>(new CreateAclsRequest { Creations = [.. chunk] }, 3).Results)
            {
                LoadClient.EnsureSuccess(result.ErrorCode);
            }
        }
    }

    private static void RequestMetadata(LoadClient client)
    {
        if (client.Call<MetadataResponse>(new MetadataRequest { Topics = null }, 12).Topics.Count is not Topics and var count)
        {
            throw new InvalidOperationException($"the response has {count} topics instead of {Topics}");
        }
    }
}
