using System.Text;
using Barnabas.Conformance.Shares;
using Barnabas.Messages;
using Barnabas.Messages.Json;
using Barnabas.Shared;

namespace Barnabas.Conformance.Groups;

/// <summary>
/// Sends the requests of one classic group, and records the responses with names in place of the random member IDs. Owned by its test.
/// </summary>
internal sealed class ScriptedClassicGroup(string id, int port, Transcript transcript)
{
    private const int LongMs = 1_800_000;

    private readonly Dictionary<string, string> _ids = [];
    private int _generation;

    /// <summary>
    /// Sends a JoinGroup request, without a member ID if the name has none yet. The returned action awaits and records the response.
    /// Each letter of <paramref name="protocols"/> is a protocol.
    /// </summary>
    public Action StartJoin(
        string name,
        string? instance = null,
        string protocols = "x",
        string data = "",
        short version = 9,
        string type = "test",
        int rebalanceMs = LongMs,
        int sessionMs = LongMs
    )
    {
        var request = new JoinGroupRequest
        {
            GroupId = id,
            MemberId = _ids.GetValueOrDefault(name, ""),
            GroupInstanceId = instance,
            ProtocolType = type,
            SessionTimeoutMs = sessionMs,
            RebalanceTimeoutMs = rebalanceMs,
        };
        foreach (var protocol in protocols)
        {
            request.Protocols.Add(new() { Name = $"{protocol}", Metadata = Encoding.UTF8.GetBytes(protocol + data) });
        }

        var pending = Start<JoinGroupResponse>(request, version);
        return () =>
        {
            var response = pending.Result;
            if (response.MemberId.Length > 0)
            {
                _ids[name] = response.MemberId;
            }

            _generation = Math.Max(_generation, response.GenerationId);
            response.Members = [.. response.Members.OrderBy(member => member.GroupInstanceId ?? ReplaceIds(member.MemberId))];
            Record($"{name} joins", MessageJson.ToJson(response, version));
        };
    }

    /// <summary>Sends a SyncGroup request that assigns each of the owners its name. The returned action records the response.</summary>
    public Action StartSync(string name, params string[] owners)
    {
        var request = new SyncGroupRequest
        {
            GroupId = id,
            MemberId = _ids[name],
            GenerationId = _generation,
        };
        foreach (var owner in owners)
        {
            request.Assignments.Add(new() { MemberId = _ids[owner], Assignment = Encoding.UTF8.GetBytes(owner) });
        }

        var pending = Start<SyncGroupResponse>(request, 4);
        return () => Record($"{name} syncs", MessageJson.ToJson(pending.Result, 4));
    }

    /// <summary>Gives the name a member ID that the coordinator never issued.</summary>
    public void InventId(string name) => _ids[name] = $"invented-{name}";

    /// <summary>Gives the name the member ID that a static member currently has.</summary>
    public void Identify(string name, string instance) =>
        _ids[name] = Call<DescribeGroupsResponse>(new DescribeGroupsRequest { Groups = [id] }, 5)
            .Groups[0]
            .Members.Single(member => member.GroupInstanceId == instance)
            .MemberId;

    public void Heartbeat(string name, string? instance = null)
    {
        var request = new HeartbeatRequest
        {
            GroupId = id,
            MemberId = _ids[name],
            GroupInstanceId = instance,
            GenerationId = _generation,
        };
        Record($"{name} sends a heartbeat", $"{Call<HeartbeatResponse>(request, 4).ErrorCode}");
    }

    public void Leave(string name)
    {
        var request = new LeaveGroupRequest { GroupId = id, Members = [new() { MemberId = _ids[name] }] };
        Record($"{name} leaves", MessageJson.ToJson(Call<LeaveGroupResponse>(request, 5), 5));
    }

    /// <summary>Waits until the group has this state and size, and records its description.</summary>
    public void WaitFor(string state, int members)
    {
        using var connection = new WireClient(port);
        var group = Polling.Retry(
            () => connection.Call<DescribeGroupsResponse>(new DescribeGroupsRequest { Groups = [id] }, 5).Groups[0],
            found => found.GroupState != state || found.Members.Count != members
        );
        Assert.Equal((id, state, members), (id, group.GroupState, group.Members.Count));
        var described = group.Members.Select(member =>
            $"{member.GroupInstanceId}/{Convert.ToHexString(member.MemberMetadata)}/{Convert.ToHexString(member.MemberAssignment)}"
        );
        Record($"is {state}", $"{group.ProtocolType}/{group.ProtocolData} {string.Join(' ', described.Order())}");
    }

    // A request that waits needs its own connection, because Kafka processes one request per connection at a time.
    private Task<T> Start<T>(IMessage request, short version)
        where T : IMessage<T> =>
        Task.Factory.StartNew(() => Call<T>(request, version), default, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private T Call<T>(IMessage request, short version)
        where T : IMessage<T>
    {
        using var connection = new WireClient(port);
        return connection.Call<T>(request, version);
    }

    private string ReplaceIds(string text) =>
        _ids.Aggregate(text, (result, pair) => result.Replace(pair.Value, pair.Key, StringComparison.Ordinal));

    private void Record(string step, string response) =>
        transcript.Steps.Add(($"{id}, step {transcript.Steps.Count}: {step}", ReplaceIds(response)));
}
