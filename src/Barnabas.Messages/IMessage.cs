using Barnabas.Base.Bytes;
using Barnabas.Messages.Schemas;

namespace Barnabas.Messages;

/// <summary>A message of the Kafka protocol or of Kafka's file formats. Its class is generated from a schema.</summary>
public interface IMessage
{
    /// <summary>The message's name, key, versions and fields.</summary>
    MessageSchema Schema { get; }

    /// <summary>Writes the body, without header or size prefix.</summary>
    /// <exception cref="UnsupportedVersionException">The version does not exist, or lacks a non-ignorable field that is set.</exception>
    void Write(ByteWriter writer, short version);
}

/// <summary>The static members of a message, for generic code.</summary>
public interface IMessage<TSelf> : IMessage
    where TSelf : IMessage<TSelf>
{
    /// <summary>The message's name, key, versions and fields.</summary>
    static new abstract MessageSchema Schema { get; }

    /// <summary>
    /// Reads the body, and checks every length against the remaining bytes. For untrusted input use <see cref="MessageCodec.Decode{T}"/>,
    /// which validates before it allocates.
    /// </summary>
    /// <exception cref="Barnabas.Base.MalformedException">The bytes do not match the schema, or the version does not exist.</exception>
    static abstract TSelf Read(ref ByteReader reader, short version);
}

/// <summary>A struct within a message.</summary>
public interface IStruct<TSelf>
    where TSelf : IStruct<TSelf>
{
    /// <summary>Reads the struct, given the version of its message.</summary>
    static abstract TSelf Read(ref ByteReader reader, short version);

    /// <summary>Writes the struct, given the version of its message.</summary>
    void Write(ByteWriter writer, short version);
}

/// <summary>A tagged field that is not in the schema. It is kept so that it can be written back.</summary>
public readonly record struct UnknownTag(uint Tag, byte[] Bytes);

/// <summary>Thrown when local code writes a message that the chosen version cannot represent.</summary>
public sealed class UnsupportedVersionException(string message) : Exception(message);
