using System.Net;
using Barnabas.Base;
using Barnabas.Base.Seams;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Tests.Cluster.Security;

/// <summary>Compares ACL decisions with those of Kafka's StandardAuthorizer.</summary>
public sealed class AclAuthorizerTests
{
    private static readonly AuthorizerSettings Strict = AuthorizerSettings.None;

    [Fact]
    public void Ten_thousand_decisions_match_Kafkas_authorizer()
    {
        var kafka = File.ReadAllLines(Checkout.At("tests/Barnabas.Tests/Cluster/Security/verdicts.txt"));
        var testCase = RandomAclCase.Generate(200, seed: 2024);
        Assert.Equal(testCase.Count, kafka.Length);
        for (var i = 0; i < testCase.Count; i++)
        {
            var ours = testCase[i].Evaluate(AclAuthorizer.Create(testCase[i].Settings, testCase[i].Acls, hasNetworks: false));
            Assert.True(kafka[i] == ours, $"cluster {i}:\n{testCase[i].Serialize()}Kafka    {kafka[i]}\nBarnabas {ours}");
        }
    }

    [Fact]
    public void Explanation_agrees_with_the_decision()
    {
        foreach (var testCase in RandomAclCase.Generate(300, seed: 7))
        {
            var rules = AclAuthorizer.Create(testCase.Settings, testCase.Acls, hasNetworks: false);
            var (explained, decided) = (testCase.EvaluateByExplanation(rules), testCase.Evaluate(rules));
            Assert.True(
                explained.Zip(decided).All(pair => pair.First == '-' || pair.First == pair.Second),
                $"{testCase.Serialize()}explained {explained}\ndecided   {decided}"
            );
        }
    }

    /// <summary>Guards against CVE-2024-27309; see also KnownVulnerabilityTests.</summary>
    [Fact]
    public void Adding_and_removing_ACLs_does_not_affect_the_others()
    {
        var random = new Randomness(11);
        foreach (var testCase in RandomAclCase.Generate(100, seed: 12))
        {
            var (kept, rules) = (new Dictionary<Uuid, AclEntry>(), AclAuthorizer.CreateEmpty(testCase.Settings));
            var image = MetadataImage.Empty;
            foreach (var rule in testCase.Acls.Concat(testCase.Acls))
            {
                if (kept.Count > 0 && random.Chance(0.4))
                {
                    var removedId = kept.Keys.ElementAt(random.Next(kept.Count));
                    kept.Remove(removedId);
                    image = image with { Security = image.Security.Without(new RemoveAccessControlEntryRecord { Id = removedId }) };
                }

                var id = random.NextUuid();
                kept.Add(id, rule);
                image = image with { Security = image.Security.With(Record(id, rule)) };
                rules = rules.Update(image);
                Assert.Equal(
                    testCase.Evaluate(AclAuthorizer.Create(testCase.Settings, kept.Values, hasNetworks: false)),
                    testCase.Evaluate(rules)
                );
            }
        }
    }

    /// <summary>A linear scan would need 3.5 million comparisons to list 500 topics under 7,000 ACLs.</summary>
    [Fact]
    public void Cost_of_a_decision_does_not_grow_with_the_number_of_ACLs()
    {
        Assert.Equal(CountLookups(70), CountLookups(7_000));

        // The wildcard principal and alice each need one lookup for the literal name, and one for the only prefix length.
        Assert.Equal(500 * 2 * (1 + 1), CountLookups(7_000));

        int CountLookups(int count)
        {
            var rules = AclAuthorizer.Create(
                Strict,
                Enumerable
                    .Range(0, count)
                    .Select(i => new AclEntry(
                        ResourceKind.Topic,
                        $"topic-{i:0000}",
                        i % 7 == 0 ? NamePattern.Prefixed : NamePattern.Literal,
                        i % 2 == 0 ? "User:alice" : AclEntry.WildcardPrincipal,
                        "*",
                        AclOperationCode.Read,
                        IsDenial: false
                    )),
                hasNetworks: true
            );
            return Enumerable.Range(0, 500).Sum(i => rules.Evaluate(From("User:alice"), ResourceKind.Topic, $"topic-{i:0000}").LookupCount);
        }
    }

    [Fact]
    public void Only_super_users_are_allowed_before_metadata_is_loaded()
    {
        var rules = AclAuthorizer.CreateEmpty(Strict with { SuperUsers = new HashSet<string> { "User:admin" } });
        Assert.False(rules.IsAllowed(From("User:alice"), AclOperationCode.Describe, ResourceKind.Topic, "t"));
        Assert.True(rules.IsAllowed(From("User:admin"), AclOperationCode.Describe, ResourceKind.Topic, "t"));
    }

    [Fact]
    public void CIDR_host_matches_only_if_the_cluster_supports_it()
    {
        AclEntry rule = new(
            ResourceKind.Topic,
            "t",
            NamePattern.Literal,
            "User:alice",
            "10.0.0.5/8",
            AclOperationCode.Read,
            IsDenial: false
        );
        bool IsAllowed(string address, bool hasNetworks) =>
            AclAuthorizer
                .Create(Strict, [rule], hasNetworks)
                .IsAllowed(From("User:alice", address), AclOperationCode.Read, ResourceKind.Topic, "t");
        Assert.True(IsAllowed("10.1.2.3", hasNetworks: true));
        Assert.False(IsAllowed("11.1.2.3", hasNetworks: true));
        Assert.False(IsAllowed("::1", hasNetworks: true));
        Assert.False(IsAllowed("10.1.2.3", hasNetworks: false));
    }

    [Fact]
    public void IPv4_mapped_address_is_normalized()
    {
        Assert.Equal("10.0.0.1", From("User:alice", "::ffff:10.0.0.1").Host);
        Assert.Equal("fe80:0:0:0:0:0:0:a1", From("User:alice", "fe80::a1").Host);
    }

    private static Caller From(string principal, string address = "127.0.0.1") =>
        new(new Principal(principal.Split(':')[0], principal.Split(':')[1]), IPAddress.Parse(address));

    private static AccessControlEntryRecord Record(Uuid id, AclEntry rule) =>
        new()
        {
            Id = id,
            ResourceType = (sbyte)rule.Kind,
            ResourceName = rule.Name,
            PatternType = (sbyte)rule.Pattern,
            Principal = rule.Principal,
            Host = rule.Host,
            Operation = (sbyte)rule.Operation,
            PermissionType = rule.IsDenial ? AclEntry.Deny : AclEntry.Allow,
        };
}
