using Barnabas.Base.Bytes;
using Barnabas.Messages.Wire;

namespace Barnabas.Messages.Views;

/// <summary>Writes the tagged fields that Produce and Fetch responses share.</summary>
internal static class ResponseParts
{
    /// <summary>Writes a tagged struct of two int32 values.</summary>
    public static void WriteIntIntTag(ByteWriter writer, uint tag, int first, int second)
    {
        writer.WriteUVarInt(tag);
        writer.WriteUVarInt(9);
        writer.WriteInt32(first);
        writer.WriteInt32(second);
        writer.WriteUVarInt(0);
    }

    /// <summary>Writes a tagged struct of an int32 and an int64.</summary>
    public static void WriteIntLongTag(ByteWriter writer, uint tag, int first, long second)
    {
        writer.WriteUVarInt(tag);
        writer.WriteUVarInt(13);
        writer.WriteInt32(first);
        writer.WriteInt64(second);
        writer.WriteUVarInt(0);
    }

    /// <summary>Writes a tagged struct of an int64 and an int32.</summary>
    public static void WriteLongIntTag(ByteWriter writer, uint tag, long first, int second)
    {
        writer.WriteUVarInt(tag);
        writer.WriteUVarInt(13);
        writer.WriteInt64(first);
        writer.WriteInt32(second);
        writer.WriteUVarInt(0);
    }

    /// <summary>Writes the response's top-level tagged fields: the endpoints as tag 0, if there are any.</summary>
    public static void WriteResponseTags<T>(ByteWriter writer, List<T>? endpoints, short version)
        where T : IStruct<T>
    {
        if (endpoints is not { Count: > 0 })
        {
            writer.WriteUVarInt(0);
            return;
        }

        writer.WriteUVarInt(1);
        writer.WriteUVarInt(0);
        var start = writer.Length;
        Codec.WriteList(writer, endpoints, version, f: true);
        writer.PrefixUVarIntLength(start);
    }
}
