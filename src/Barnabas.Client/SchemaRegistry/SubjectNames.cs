namespace Barnabas.Client.SchemaRegistry;

/// <summary>
/// Subjects for a topic with several types, to pass to a method that creates a serde. The method inserts the record name: the full name of
/// the Avro record or the Protobuf message, or the title of the JSON schema. A derived JSON schema gets the class name as its title.
/// </summary>
public static class SubjectNames
{
    /// <summary>The subject that is the record name (<c>RecordNameStrategy</c>). All topics share the versions of the type.</summary>
    public static string Record => "{record}";

    /// <summary>Returns the subject <c>TOPIC-RECORD</c> (<c>TopicRecordNameStrategy</c>).</summary>
    /// <param name="topic">The topic.</param>
    /// <exception cref="ArgumentException">The topic is null or empty.</exception>
    public static string TopicRecord(string topic)
    {
        ArgumentException.ThrowIfNullOrEmpty(topic);
        return $"{topic}-{Record}";
    }

    internal static bool NeedsRecordName(string subject)
    {
        ArgumentException.ThrowIfNullOrEmpty(subject);
        return subject.EndsWith(Record, StringComparison.Ordinal);
    }

    internal static string Resolve(string subject, string? recordName) =>
        (NeedsRecordName(subject), recordName) switch
        {
            (false, _) => subject,
            (_, not null) => subject[..^Record.Length] + recordName,
            _ => throw new ArgumentException(
                $"The subject {subject} needs a record name, but the schema has none. Name the subject, or give a JSON schema a title.",
                nameof(subject)
            ),
        };
}
