using Barnabas.Broker;
using Barnabas.Broker.Config;
using Barnabas.Client;
using Barnabas.Client.Avro;
using Barnabas.Client.JsonSchema;
using Barnabas.Client.Protobuf;
using Barnabas.Embedded.Registry;
using Barnabas.Extensions.Hosting;
using Barnabas.Shared;

namespace Barnabas.Conformance.Surfaces;

/// <summary>
/// Compares each package's public API, including every type that it refers to, with a recorded list. Lines may be added to the lists, but
/// changing or removing a line breaks users' programs.
/// </summary>
public sealed class SurfaceTests
{
    private const string Folder = "tests/Barnabas.Conformance/Surfaces";

    [Fact]
    public void Embedded_package_API_matches_the_recorded_list() =>
        Compare("Embedded.txt", typeof(EmbeddedBroker), typeof(EmbeddedCluster), typeof(StartupException));

    [Fact]
    public void Client_package_API_matches_the_recorded_list() => Compare("Client.txt", typeof(Producer<,>).Assembly.GetExportedTypes());

    [Fact]
    public void Hosting_package_API_matches_the_recorded_list() =>
        Compare("Hosting.txt", typeof(BarnabasBuilder).Assembly.GetExportedTypes(), type =>
            type.Assembly == typeof(BarnabasBuilder).Assembly
        );

    [Fact]
    public void Schema_packages_API_matches_the_recorded_list()
    {
        Type[] anchors = [typeof(AvroSerdes), typeof(JsonSchemaSerdes), typeof(ProtobufSerdes), typeof(EmbeddedSchemaRegistry)];
        Type[] exported = [.. anchors.SelectMany(anchor => anchor.Assembly.GetExportedTypes())];
        Compare("Schemas.txt", exported, exported.Contains);
    }

    private static void Compare(string file, params Type[] roots) => Compare(file, roots, _ => true);

    private static void Compare(string file, Type[] roots, Func<Type, bool> isListed)
    {
        var page = Path.Join(Folder, file);
        var surface = string.Concat(Surface.Reachable(roots).Where(isListed).SelectMany(Surface.Lines).Select(line => line + "\n"));
        var removed = Qualify(File.ReadLines(Checkout.At(page))).Except(Qualify(surface.Split('\n'))).ToArray();
        Assert.True(
            removed.Length == 0,
            $"these APIs of {page} were removed or changed, which breaks programs:\n{string.Join('\n', removed)}"
        );
        if (Environment.GetEnvironmentVariable("BARNABAS_UPDATE") == "1")
        {
            File.WriteAllText(Checkout.At(page), surface);
        }

        Assert.True(
            surface == File.ReadAllText(Checkout.At(page)),
            $"{page} lacks new APIs; add them with: BARNABAS_UPDATE=1 ./test --only conformance --filter Surface"
        );
    }

    /// <summary>Prefixes each member with its type, and lists each base type separately, because a type may gain an interface.</summary>
    private static IEnumerable<string> Qualify(IEnumerable<string> lines)
    {
        var type = "";
        foreach (var line in lines)
        {
            var isMember = line.StartsWith(' ');
            var parts = line.Split(" : ");
            type = isMember ? type : parts[0];
            foreach (var part in isMember ? [line.Trim()] : parts.Skip(1).SelectMany(bases => bases.Split(", ")).Append("the type itself"))
            {
                yield return $"{type}: {part}";
            }
        }
    }
}
