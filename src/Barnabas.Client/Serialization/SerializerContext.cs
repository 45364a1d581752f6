namespace Barnabas.Client.Serialization;

/// <summary>Describes the record whose key or value an <see cref="IContextualSerializer{T}"/> writes. Owned by that call.</summary>
/// <param name="topic">The value of <see cref="Topic"/>.</param>
/// <param name="isKey">The value of <see cref="IsKey"/>.</param>
/// <param name="headers">The value of <see cref="Headers"/>.</param>
public readonly struct SerializerContext(string topic, bool isKey, IList<KeyValuePair<string, byte[]?>> headers)
{
    /// <summary>The topic to which the record is sent, which may be a schedule topic.</summary>
    public string Topic { get; } = topic;

    /// <summary>True for the key, and false for the value.</summary>
    public bool IsKey { get; } = isKey;

    /// <summary>The headers that the producer will send. The list is a copy, so a change does not affect the caller's record.</summary>
    public IList<KeyValuePair<string, byte[]?>> Headers { get; } = headers;

    /// <summary>Adds a header, and removes all others with its name, such as those that were copied from a consumed record.</summary>
    /// <param name="name">The header's name.</param>
    /// <param name="value">The value, or null. It must not change until the producer's call returns.</param>
    public void SetHeader(string name, byte[]? value)
    {
        ArgumentNullException.ThrowIfNull(name);
        for (var i = Headers.Count - 1; i >= 0; i--)
        {
            if (Headers[i].Key == name)
            {
                Headers.RemoveAt(i);
            }
        }

        Headers.Add(new(name, value));
    }
}
