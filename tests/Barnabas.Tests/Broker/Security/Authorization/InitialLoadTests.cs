using System.Net.Sockets;
using System.Text.Json;
using Barnabas.Base;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.Node;
using Barnabas.Protocol.Sasl;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Security.Authorization;

/// <summary>A controller that has not caught up with the committed metadata log does not know the ACLs.</summary>
public sealed class InitialLoadTests : IDisposable
{
    private const string ClusterId = "MkU3OEVBNTcwNTJENDM2Qk";

    private readonly TempFolder _folder = new();
    private readonly int[] _ports = [Ports.Take(), Ports.Take()];

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Restarted_controller_admits_only_super_users_until_it_has_loaded_the_ACLs()
    {
        await StopAsync(await Task.WhenAll(StartAsync(1), StartAsync(2)));
        var first = StartAsync(1);
        try
        {
            Polling.Until(IsListening);
            foreach (var api in (string[])["Vote", "BeginQuorumEpoch", "EndQuorumEpoch", "FetchSnapshot"])
            {
                Assert.Equal((api, ErrorCode.ClusterAuthorizationFailed), (api, Send("alice", api)));
                Assert.NotEqual(ErrorCode.ClusterAuthorizationFailed, Send("node", api));
            }
        }
        finally
        {
            var nodes = await Task.WhenAll(first, StartAsync(2));
            var afterLoad = Send("alice", "Vote");
            await StopAsync(nodes);
            Assert.NotEqual(ErrorCode.ClusterAuthorizationFailed, afterLoad);
        }
    }

    [Theory]
    [InlineData("User:admin", true), InlineData("User:admin;User:node", false)]
    public void Controller_missing_from_super_users_is_reported_although_ACLs_allow_it(string superUsers, bool isReported)
    {
        var problem = Barnabas.Broker.Security.Authorization.NodeAuthorizationCheck.CheckControllerIsSuperUser(
            Configure(1, superUsers),
            new Barnabas.Cluster.Security.Principal("User", "node")
        );
        Assert.Equal(isReported, problem?.Contains("Add User:node to super.users") == true);
    }

    public void Dispose() => _folder.Dispose();

    private static Task StopAsync(BrokerNode[] nodes) => Task.WhenAll(nodes.Select(node => node.DisposeAsync().AsTask()));

    private bool IsListening()
    {
        try
        {
            Send("node", "Vote");
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private ErrorCode Send(string user, string api)
    {
        using var connection = new JsonKafkaConnection(_ports[0], user).Authenticate(new PlainMechanism(user, "secret"));
        using var request = JsonDocument.Parse("{}");
        return (ErrorCode)connection.Send(api, 0, request.RootElement).GetProperty("errorCode").GetInt16();
    }

    private Task<BrokerNode> StartAsync(int id) =>
        Task.Run(() => BrokerNode.StartAsync(new BrokerNodeOptions { Config = Configure(id, "User:node") }));

    private BrokerConfig Configure(int id, string superUsers) =>
        ConfigLoader.Load(
            new ConfigInputs
            {
                Environment = [new("CLUSTER_ID", ClusterId)],
                Flags = new Dictionary<string, string>
                {
                    ["process.roles"] = "controller",
                    ["node.id"] = $"{id}",
                    ["log.dirs"] = _folder.At($"data-{id}"),
                    ["listeners"] = $"CONTROLLER://127.0.0.1:{_ports[id - 1]}",
                    ["controller.listener.names"] = "CONTROLLER",
                    ["listener.security.protocol.map"] = "CONTROLLER:SASL_PLAINTEXT",
                    ["controller.quorum.voters"] = $"1@127.0.0.1:{_ports[0]},2@127.0.0.1:{_ports[1]}",
                    ["sasl.enabled.mechanisms"] = "PLAIN",
                    ["sasl.mechanism.controller.protocol"] = "PLAIN",
                    ["listener.name.controller.plain.sasl.jaas.config"] =
                        "org.apache.kafka.common.security.plain.PlainLoginModule required "
                        + "username=node password=secret user_node=secret user_alice=secret;",
                    ["authorizer.class.name"] = AuthorizationConfig.StandardAuthorizer,
                    ["allow.everyone.if.no.acl.found"] = "true",
                    ["super.users"] = superUsers,
                },
            }
        );
}
