using System.Collections.Immutable;
using Barnabas.Cluster.Groups.Streams;
using Barnabas.Cluster.Groups.Streams.Placement;

namespace Barnabas.Tests.Cluster.Groups;

/// <summary>Tests the balance and stickiness of the task assignor.</summary>
public sealed class TaskAssignorTests
{
    // Each member has its own process. "1" is the active task 0_1, "s1" is its standby, and "1@5" is an offset of it.
    [Theory]
    [InlineData(1, 0, "0@9|s0 0@9|0", "||0")]
    [InlineData(1, 0, "|0@9|s0", "||0")]
    [InlineData(1, 0, "s0 0@1|s0 0@2|", "|0|")]
    [InlineData(1, 0, "7@9|0@3|0@4 0@1", "||0")]
    [InlineData(1, 1, "0||0@9|s0", "0|||s0")]
    [InlineData(1, 1, "0||0@1|0@2", "0|||s0")]
    [InlineData(2, 0, "0 1|s0", "1|0")]
    [InlineData(2, 1, "0 1||", "0 s1|1|s0")]
    public void Task_goes_to_the_member_with_the_best_state(int tasks, int replicas, string before, string expected)
    {
        var members = before
            .Split('|')
            .Select(text => text.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Select(
                (words, index) =>
                    new TaskCandidate(
                        $"{index}",
                        [
                            .. words
                                .Where(word => word.Length < 3)
                                .Select(word => new StreamsTask(
                                    new("0", word[^1] - '0'),
                                    word[0] == 's' ? TaskRole.Standby : TaskRole.Active
                                )),
                        ],
                        words.Where(word => word.Length == 3).Select(word => (new TaskId("0", word[0] - '0'), (long)(word[2] - '0')))
                    )
            );
        var targets = TaskAssignor
            .Assign([.. members], [new("0", tasks, true)], replicas)
            .Select(target => string.Join(' ', target.Select(task => $"{(task.Role == TaskRole.Active ? "" : "s")}{task.Id.Partition}")));
        Assert.Equal(expected, string.Join('|', targets));
    }

    [Fact]
    public void Joining_members_get_a_part_of_each_subtopology_and_nothing_else_moves()
    {
        SubtopologyTasks[] subtopologies = [new("0", 12, false), new("1", 36, false)];
        List<TaskCandidate> members = [];
        for (var count = 1; count <= 4; count++)
        {
            members.Add(new($"{count}", [], []));
            var targets = TaskAssignor.Assign(members, subtopologies, 0);
            Assert.All(targets, target => Assert.Equal(12 / count, target.Count(task => task.Id.Subtopology == "0")));
            Assert.All(members.Zip(targets).SkipLast(1), each => Assert.Empty(each.Second.Except(each.First.Previous)));
            members = WithTargets(members, targets);
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Random_histories_have_valid_balanced_and_stable_assignments()
    {
        for (var seed = 0; seed < 300; seed++)
        {
            var random = new Random(seed);
            List<TaskCandidate> members = [];
            SubtopologyTasks[] subtopologies =
            [
                .. Enumerable.Range(0, random.Next(5)).Select(id => new SubtopologyTasks($"{id}", random.Next(12), random.Next(3) > 0)),
            ];
            for (var step = 0; step < 12; step++)
            {
                members.RemoveAll(_ => random.Next(10) == 0);
                members.Add(new($"{random.Next(5)}", [], [(new TaskId($"{random.Next(5)}", random.Next(12)), random.Next(9))]));
                var replicas = random.Next(4);
                var targets = TaskAssignor.Assign(members, subtopologies, replicas);
                members = WithTargets(members, targets);
                AssertValid(members, subtopologies, replicas);
                AssertNoStandbyMoveImprovesTheBalance(members);
                Assert.True(
                    TaskAssignor.Assign(members, subtopologies, replicas).Zip(targets).All(each => each.First.SequenceEqual(each.Second)),
                    $"Tasks moved without a cause in step {step} of seed {seed}."
                );
            }
        }
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Largest_topology_is_assigned_and_scaled_out()
    {
        SubtopologyTasks[] subtopologies = [.. Enumerable.Range(0, 2_000).Select(id => new SubtopologyTasks($"{id}", 50, true))];
        List<TaskCandidate> members = [];
        foreach (var added in (int[])[3, 5_000])
        {
            members.AddRange(Enumerable.Range(0, added).Select(index => new TaskCandidate($"{index % 7}", [], [])));
            members = WithTargets(members, TaskAssignor.Assign(members, subtopologies, 2));
            AssertValid(members, subtopologies, 2);
        }
    }

    private static List<TaskCandidate> WithTargets(List<TaskCandidate> members, ImmutableArray<StreamsTask>[] targets) =>
        [.. members.Zip(targets, (member, target) => member with { Previous = target })];

    private static void AssertValid(List<TaskCandidate> members, SubtopologyTasks[] subtopologies, int replicas)
    {
        var processes = members.ToLookup(member => member.ProcessId);
        var holders = members
            .SelectMany(member => member.Previous, (member, task) => (member.ProcessId, task.Id, task.Role))
            .ToLookup(each => each.Id);
        Assert.Equal(subtopologies.Sum(each => each.Count), holders.Count);
        foreach (var (id, count, isStateful) in subtopologies)
        {
            foreach (var held in Enumerable.Range(0, count).Select(partition => holders[new TaskId(id, partition)].ToList()))
            {
                Assert.Single(held, each => each.Role == TaskRole.Active);
                Assert.Equal(isStateful ? Math.Min(replicas, processes.Count - 1) : 0, held.Count(each => each.Role == TaskRole.Standby));
                Assert.DoesNotContain(held, each => each.Role == TaskRole.Warmup);
                Assert.Distinct(held.Select(each => each.ProcessId));
            }
        }

        foreach (var part in processes.Select(process => process.ToArray()).Concat(members.Chunk(1)))
        {
            var share = (double)holders.Count * part.Length / members.Count;
            var active = part.Sum(member => member.Previous.Count(task => task.Role == TaskRole.Active));
            Assert.InRange(active, Math.Floor(share), Math.Ceiling(share));
        }
    }

    private static void AssertNoStandbyMoveImprovesTheBalance(List<TaskCandidate> members) =>
        Assert.Empty(
            from donor in members
            from receiver in members
            where receiver.Previous.Length <= donor.Previous.Length - 2
            from task in donor.Previous
            where
                task.Role == TaskRole.Standby
                && (
                    donor.ProcessId == receiver.ProcessId
                    || !members.Exists(other => other.ProcessId == receiver.ProcessId && other.Previous.Any(held => held.Id == task.Id))
                )
            select task
        );
}
