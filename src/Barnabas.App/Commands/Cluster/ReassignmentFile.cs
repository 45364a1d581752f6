using System.Text;
using Barnabas.App.Records;
using Barnabas.Operations.Reassigning;

namespace Barnabas.App.Commands.Cluster;

/// <summary>Reads and writes reassignment plans in the JSON format of <c>kafka-reassign-partitions</c>. Stateless.</summary>
internal static class ReassignmentFile
{
    private const string AnyDirectory = "any";

    /// <summary>Reads a plan.</summary>
    /// <exception cref="InvalidDataException">The plan is invalid. The message names the file and the entry.</exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static async Task<List<Assignment>> ReadAsync(string path, CancellationToken cancellationToken) =>
        (await JsonEntry.ReadPartitionsAsync(path, cancellationToken).ConfigureAwait(false)).ConvertAll(each =>
        {
            var entry = each.Entry;
            var replicas = each.Entry.GetIds("replicas");
            var dirs = entry.GetTextsOrNull("log_dirs") ?? replicas.ConvertAll(_ => AnyDirectory);
            if (replicas.Count == 0)
            {
                throw entry.Fail("\"replicas\" is empty");
            }

            if (replicas.Distinct().Count() < replicas.Count)
            {
                throw entry.Fail("\"replicas\" lists a broker twice");
            }

            if (dirs.Count != replicas.Count)
            {
                throw entry.Fail($"\"log_dirs\" needs one path or \"{AnyDirectory}\" for each replica");
            }

            return new Assignment(
                each.Partition,
                replicas,
                replicas
                    .Zip(dirs)
                    .Where(pair => pair.Second != AnyDirectory)
                    .ToDictionary(pair => pair.First, pair => pair.Second.Length > 1 ? pair.Second.TrimEnd('/') : pair.Second)
            );
        });

    /// <summary>Returns a plan as one line.</summary>
    public static string Format(IEnumerable<Assignment> assignments) =>
        JsonEntry.Format(json =>
        {
            json.WriteNumber("version", 1);
            json.WriteStartArray("partitions");
            foreach (var (partition, replicas, dirs) in assignments.OrderBy(each => each.Partition))
            {
                json.WriteStartObject();
                json.WriteString("topic", partition.Topic);
                json.WriteNumber("partition", partition.Partition);
                json.WriteStartArray("replicas");
                replicas.ToList().ForEach(json.WriteNumberValue);
                json.WriteEndArray();
                json.WriteStartArray("log_dirs");
                replicas.ToList().ForEach(id => json.WriteStringValue(dirs.GetValueOrDefault(id, AnyDirectory)));
                json.WriteEndArray();
                json.WriteEndObject();
            }

            json.WriteEndArray();
        });

    /// <summary>Writes a plan to a new file, with one partition per line for review.</summary>
    /// <exception cref="IOException">The file exists, or cannot be written.</exception>
    public static void Save(string path, IEnumerable<Assignment> assignments)
    {
        using var file = Path.Exists(path)
            ? throw new IOException($"--save {path}: the file exists; delete it, or choose another name")
            : new FileStream(path, FileMode.CreateNew, FileAccess.Write);
        file.Write(Encoding.UTF8.GetBytes(Format(assignments).Replace("{\"topic\":", "\n  {\"topic\":", StringComparison.Ordinal) + "\n"));
    }
}
