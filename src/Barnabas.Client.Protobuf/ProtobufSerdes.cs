using System.Buffers;
using Barnabas.Client.SchemaRegistry;
using Barnabas.Client.Serialization;
using Barnabas.Protocol.Schemas;
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace Barnabas.Client.Protobuf;

/// <summary>Creates Protobuf serializers and deserializers that use a schema registry. Stateless.</summary>
public static class ProtobufSerdes
{
    /// <summary>
    /// Registers or finds the file of a generated message, and returns a serde that writes its ID. Each imported file is a reference to the
    /// subject that has its path as the name, except for the files of Google and Confluent that every registry knows.
    /// </summary>
    /// <typeparam name="T">A class that <c>protoc</c> generated, which may be nested.</typeparam>
    /// <param name="registry">The registry.</param>
    /// <param name="subject">The subject, such as <c>orders-value</c>.</param>
    /// <param name="options">The options, which also apply to the imported files, or null to register the schemas.</param>
    /// <param name="cancellationToken">Stops waiting for the registry.</param>
    /// <exception cref="SchemaRegistryException">The registry rejected or lacks a schema, or is unavailable.</exception>
    /// <exception cref="InvalidOperationException">A registered version was selected, but it does not define the message, or a reader
    /// would misread a field.</exception>
    public static async Task<SchemaSerde<T>> CreateProtobufSerdeAsync<T>(
        this SchemaRegistryClient registry,
        string subject,
        SchemaSerdeOptions? options = null,
        CancellationToken cancellationToken = default
    )
        where T : class, IMessage<T>, new()
    {
        options ??= SchemaSerdeOptions.Default;
        var message = new T().Descriptor;
        var imports = new ProtobufImports(registry, options, cancellationToken);
        subject = SubjectNames.Resolve(subject, message.FullName);
        var (id, selected) = await options
            .ResolveAsync(registry, subject, SchemaFormat.Protobuf, () => imports.DefineAsync(message.File), MatchAsync, cancellationToken)
            .ConfigureAwait(false);
        var indexes = selected ?? MessageIndexes.Encode(message.File.ToProto(), message.FullName)!;
        return new(id, Write, registry.CreateProtobufDeserializer<T>());

        // The indexes refer to the file that the ID names, whose messages may have another order.
        async Task<VersionMatch<byte[]>> MatchAsync(SubjectVersion version)
        {
            var file = await FindFileAsync(registry, new(version.Id), cancellationToken).ConfigureAwait(false);
            if (file is null || MessageIndexes.Encode(file, message.FullName) is not { } found)
            {
                return new(null, $"The registry has no descriptor of {message.FullName} in it.");
            }

            var (difference, isFatal) = MessageComparison.ListDifferences(message, file).OrderBy(each => !each.IsFatal).FirstOrDefault();
            return new(isFatal ? null : found, difference);
        }

        void Write(T value, IBufferWriter<byte> output)
        {
            output.Write(indexes);
            value.WriteTo(output);
        }
    }

    /// <summary>
    /// Returns a deserializer for a generated message. It registers nothing. A record is unreadable if its message has another name; the
    /// package may differ.
    /// </summary>
    /// <typeparam name="T">A class that <c>protoc</c> generated, which may be nested.</typeparam>
    /// <param name="registry">The registry.</param>
    public static IPreparingDeserializer<T?> CreateProtobufDeserializer<T>(this SchemaRegistryClient registry)
        where T : class, IMessage<T>, new()
    {
        var message = new T().Descriptor;
        var parser = new MessageParser<T>(() => new T());
        return new SchemaDeserializer<T>(registry, SchemaFormat.Protobuf, CreateReaderAsync)
        {
            RecordType = new(message.FullName, CreateNameReaderAsync),
        };

        async Task<PayloadReader<T?>> CreateReaderAsync(SchemaTag tag, SchemaDefinition _)
        {
            var file = await FindFileAsync(registry, tag, CancellationToken.None).ConfigureAwait(false);
            return tagged => parser.ParseFrom(MessageIndexes.Read(tagged, file, message.Name));
        }

        async Task<PayloadReader<string?>> CreateNameReaderAsync(SchemaTag tag, SchemaDefinition _) =>
            MessageIndexes.CreateNameReader(
                await FindFileAsync(registry, tag, CancellationToken.None).ConfigureAwait(false)
                    ?? throw new InvalidDataException(
                        "The registry has no descriptor that names its messages. Select the type by a header."
                    )
            );
    }

    /// <summary>Returns null if the registry has no descriptor, for example because it serves only the text.</summary>
    private static async Task<FileDescriptorProto?> FindFileAsync(
        SchemaRegistryClient registry,
        SchemaTag tag,
        CancellationToken cancellationToken
    )
    {
        var text = await registry.FindDescriptorAsync(tag, cancellationToken).ConfigureAwait(false);
        try
        {
            return text is null ? null : FileDescriptorProto.Parser.ParseFrom(Convert.FromBase64String(text));
        }
        catch (Exception error) when (error is FormatException or InvalidProtocolBufferException)
        {
            return null;
        }
    }
}
