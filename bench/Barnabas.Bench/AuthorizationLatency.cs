using System.Diagnostics;
using System.Globalization;
using Barnabas.Messages;

namespace Barnabas.Bench;

/// <summary>
/// Measures the latency of a Metadata request for all topics on a broker without an authorizer and on one with thousands of ACLs. Requests
/// alternate between the two brokers, so that other load on the host affects both equally.
/// </summary>
internal static class AuthorizationLatency
{
    private const int Topics = 500,
        AclCount = 7_000,
        AclsPerUser = 10,
        Requests = 5_000,
        WarmUp = 2_000,
        AclsPerRequest = 1_000;
    private const sbyte Topic = 2,
        Literal = 3,
        Prefixed = 4,
        Read = 3,
        Allow = 3;

    public static int Run()
    {
        var folder = Directory.CreateTempSubdirectory("barnabas-access-").FullName;
        try
        {
            using var open = new BenchBroker(Path.Combine(folder, "open"), "");
            using var secured = new BenchBroker(
                Path.Combine(folder, "guarded"),
                "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer super.users=User:admin "
                    + "barnabas.authorizer.shadow=false "
                    + "allow.everyone.if.no.acl.found=true"
            );
            using var withoutAcls = new LoadClient(open.Port);
            using var withAcls = new LoadClient(secured.Port);
            Populate(withoutAcls, aclCount: 0);
            Populate(withAcls, AclCount);
            var (first, second) = (new List<double>(), new List<double>());
            for (var i = -WarmUp; i < Requests; i++)
            {
                var (without, with) = (MeasureRequest(withoutAcls), MeasureRequest(withAcls));
                if (i >= 0)
                {
                    first.Add(without);
                    second.Add(with);
                }
            }

            Console.WriteLine($"| Metadata of {Topics} topics | p50 us | p99 us |\n|---|---|---|");
            PrintRow("without an authorizer", first);
            PrintRow($"with {AclCount} ACLs", second);
            return 0;
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    // Creates ACLs for many users. The benchmark's own principal gets both literal and prefixed ACLs.
    private static void Populate(LoadClient client, int aclCount)
    {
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

    private static double MeasureRequest(LoadClient client)
    {
        var watch = Stopwatch.GetTimestamp();
        var response = client.Call<MetadataResponse>(new MetadataRequest { Topics = null }, 12);
        var us = Stopwatch.GetElapsedTime(watch).TotalMicroseconds;
        return response.Topics.Count == Topics
            ? us
            : throw new InvalidOperationException($"the response has {response.Topics.Count} topics instead of {Topics}");
    }

    private static void PrintRow(string label, List<double> us)
    {
        us.Sort();
        Console.WriteLine(
            string.Create(CultureInfo.InvariantCulture, $"| {label} | {us[us.Count / 2]:F0} | {us[us.Count * 99 / 100]:F0} |")
        );
    }
}
