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
public sealed class AccessRulesTests
{
    private static readonly AccessSettings Strict = AccessSettings.None;

    [Fact]
    public void Ten_thousand_decisions_match_Kafkas_authorizer()
    {
        var kafka = File.ReadAllLines(Checkout.At("tests/Barnabas.Tests/Cluster/Security/verdicts.txt"));
        var drawn = DrawnRules.Draw(200, seed: 2024);
        Assert.Equal(drawn.Count, kafka.Length);
        for (var i = 0; i < drawn.Count; i++)
        {
            var ours = drawn[i].Judge(AccessRules.Of(drawn[i].Settings, drawn[i].Rules, hasNetworks: false));
            Assert.True(kafka[i] == ours, $"cluster {i}:\n{drawn[i].Lines()}Kafka    {kafka[i]}\nBarnabas {ours}");
        }
    }

    [Fact]
    public void Explanation_agrees_with_the_decision()
    {
        foreach (var drawn in DrawnRules.Draw(300, seed: 7))
        {
            var rules = AccessRules.Of(drawn.Settings, drawn.Rules, hasNetworks: false);
            var (told, done) = (drawn.JudgeOneByOne(rules), drawn.Judge(rules));
            Assert.True(told.Zip(done).All(pair => pair.First == '-' || pair.First == pair.Second), $"{drawn.Lines()}explained {told}\ndecided   {done}");
        }
    }

    /// <summary>Guards against CVE-2024-27309; see also KnownFaultsTests.</summary>
    [Fact]
    public void Adding_and_removing_ACLs_does_not_affect_the_others()
    {
        var random = new Randomness(11);
        foreach (var drawn in DrawnRules.Draw(100, seed: 12))
        {
            var (kept, rules) = (new Dictionary<Uuid, AccessRule>(), AccessRules.None(drawn.Settings));
            var image = MetadataImage.Empty;
            foreach (var rule in drawn.Rules.Concat(drawn.Rules))
            {
                if (kept.Count > 0 && random.Chance(0.4))
                {
                    var gone = kept.Keys.ElementAt(random.Next(kept.Count));
                    kept.Remove(gone);
                    image = image with { Kept = image.Kept.Without(new RemoveAccessControlEntryRecord { Id = gone }) };
                }

                var id = random.NextUuid();
                kept.Add(id, rule);
                image = image with { Kept = image.Kept.With(Record(id, rule)) };
                rules = rules.Follow(image);
                Assert.Equal(drawn.Judge(AccessRules.Of(drawn.Settings, kept.Values, hasNetworks: false)), drawn.Judge(rules));
            }
        }
    }

    /// <summary>A linear scan would need 3.5 million comparisons to list 500 topics under 7,000 ACLs.</summary>
    [Fact]
    public void Cost_of_a_decision_does_not_grow_with_the_number_of_ACLs()
    {
        Assert.Equal(LooksFor(70), LooksFor(7_000));

        // The wildcard principal and alice each need one lookup for the literal name, and one for the only prefix length.
        Assert.Equal(500 * 2 * (1 + 1), LooksFor(7_000));

        int LooksFor(int count)
        {
            var rules = AccessRules.Of(Strict, Enumerable.Range(0, count).Select(i => new AccessRule(
                ResourceKind.Topic, $"topic-{i:0000}", i % 7 == 0 ? NamePattern.Prefixed : NamePattern.Literal, i % 2 == 0 ? "User:alice" : AccessRule.Everybody, "*",
                AccessOperation.Read, IsDenial: false)), hasNetworks: true);
            return Enumerable.Range(0, 500).Sum(i => rules.VerdictOf(From("User:alice"), ResourceKind.Topic, $"topic-{i:0000}").Looks);
        }
    }

    [Fact]
    public void Only_super_users_are_allowed_before_metadata_is_loaded()
    {
        var rules = AccessRules.None(Strict with { SuperUsers = new HashSet<string> { "User:admin" } });
        Assert.False(rules.May(From("User:alice"), AccessOperation.Describe, ResourceKind.Topic, "t"));
        Assert.True(rules.May(From("User:admin"), AccessOperation.Describe, ResourceKind.Topic, "t"));
    }

    [Fact]
    public void CIDR_host_matches_only_if_the_cluster_supports_it()
    {
        AccessRule rule = new(ResourceKind.Topic, "t", NamePattern.Literal, "User:alice", "10.0.0.5/8", AccessOperation.Read, IsDenial: false);
        bool May(string address, bool hasNetworks) => AccessRules.Of(Strict, [rule], hasNetworks).May(
            From("User:alice", address), AccessOperation.Read, ResourceKind.Topic, "t");
        Assert.True(May("10.1.2.3", hasNetworks: true));
        Assert.False(May("11.1.2.3", hasNetworks: true));
        Assert.False(May("::1", hasNetworks: true));
        Assert.False(May("10.1.2.3", hasNetworks: false));
    }

    [Fact]
    public void IPv4_mapped_address_is_normalized()
    {
        Assert.Equal("10.0.0.1", From("User:alice", "::ffff:10.0.0.1").Host);
        Assert.Equal("fe80:0:0:0:0:0:0:a1", From("User:alice", "fe80::a1").Host);
    }

    private static Caller From(string principal, string address = "127.0.0.1") =>
        new(new Principal(principal.Split(':')[0], principal.Split(':')[1]), IPAddress.Parse(address));

    private static AccessControlEntryRecord Record(Uuid id, AccessRule rule) => new()
    {
        Id = id,
        ResourceType = (sbyte)rule.Kind,
        ResourceName = rule.Name,
        PatternType = (sbyte)rule.Pattern,
        Principal = rule.Principal,
        Host = rule.Host,
        Operation = (sbyte)rule.Operation,
        PermissionType = rule.IsDenial ? AccessRule.Denies : AccessRule.Allows,
    };
}
