using System.IO.Compression;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Barnabas.Broker;
using Barnabas.Conformance.Pages;
using Barnabas.Conformance.Support;
using Barnabas.Embedded.Registry;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Conformance.Packages;

/// <summary>Installs and runs the NuGet packages as a user would.</summary>
[Trait("Category", "Slow")]
public sealed class PackageTests(PackedPackages packages) : IClassFixture<PackedPackages>
{
    [PeerFact(Need.LongRun)]
    public void Every_package_has_the_notice()
    {
        var paths = Directory.GetFiles(Checkout.At("artifacts/packages"), "*.nupkg");
        Assert.NotEmpty(paths);
        Assert.All(paths, path =>
        {
            using var package = ZipFile.OpenRead(path);
            Assert.NotNull(package.GetEntry("NOTICE"));
        });
    }

    [PeerTheory(Need.LongRun)]
    [InlineData("Barnabas.Embedded"), InlineData("Barnabas.Extensions.Hosting")]
    [InlineData("Barnabas.Client.Avro"), InlineData("Barnabas.Client.JsonSchema"), InlineData("Barnabas.Client.Protobuf")]
    public void Package_requires_exactly_its_own_version_of_the_client(string id)
    {
        using var package = ZipFile.OpenRead(Checkout.At($"artifacts/packages/{id}.0.4.0.nupkg"));
        using var nuspec = package.GetEntry($"{id}.nuspec")!.Open();
        var elements = XDocument.Load(nuspec).Descendants().ToList();
        var version = elements.Single(element => element.Name.LocalName == "version").Value;
        var client = elements.Single(element => (string?)element.Attribute("id") == "Barnabas.Client");
        Assert.Equal($"[{version}]", (string?)client.Attribute("version"));
    }

    [PeerFact(Need.LongRun)]
    public void Embedded_package_readme_test_passes()
    {
        var folder = packages.CreateFolder("orders");
        File.WriteAllText(Path.Join(folder, "OrderTests.cs"), PackedPackages.ReadExample("packaging/Barnabas.Embedded/README.md", "using"));
        string[] dependencies = ["Confluent.Kafka", "Microsoft.NET.Test.Sdk", "xunit.v3.mtp-off", "xunit.runner.visualstudio"];
        File.WriteAllText(
            Path.Join(folder, "Orders.csproj"),
            $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net11.0</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <Nullable>enable</Nullable>
              </PropertyGroup>
              <ItemGroup>
                <PackageReference Include="Barnabas.Embedded" Version="0.4.0" />
                {string.Concat(from id in dependencies
                               select $"<PackageReference Include=\"{id}\" Version=\"{GetPackageVersion(id)}\" />")}
              </ItemGroup>
            </Project>
            """
        );
        Assert.Contains("Passed:     1", packages.RunDotnet(folder, "test"));
    }

    [PeerFact(Need.LongRun)]
    public async Task Client_package_readme_example_runs()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        var folder = CreateReadmeProject("client", "Barnabas.Client");
        Assert.Equal("42: a book", packages.RunDotnet(folder, "run", broker.BootstrapServers).Trim());
    }

    [PeerTheory(Need.LongRun)]
    [InlineData("Barnabas.Client.Avro"), InlineData("Barnabas.Client.JsonSchema"), InlineData("Barnabas.Client.Protobuf")]
    [InlineData("Barnabas.Embedded.Registry")]
    public async Task Schema_package_readme_example_runs(string id)
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        var folder = CreateReadmeProject(id, id);
        Assert.StartsWith("Schema 1", packages.RunDotnet(folder, "run", broker.BootstrapServers, broker.StartSchemaRegistry()).Trim());
    }

    [PeerFact(Need.LongRun)]
    public async Task Hosting_package_readme_example_runs_with_Native_AOT()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        var folder = CreateReadmeProject("hosting", "Barnabas.Extensions.Hosting", "Microsoft.Extensions.Hosting");
        packages.RunDotnet(folder, "publish", "-o", "out", "-p:PublishAot=true", "-p:CppCompilerAndLinker=gcc", "-warnaserror");
        string[] settings = ["--Kafka:bootstrap.servers=" + broker.BootstrapServers, "--Kafka:Consumer:auto.offset.reset=earliest"];
        using var program = ChildProcess.Start(Path.Join(folder, "out", "Program"), settings, folder);
        Assert.Equal(0, program.WaitForExit());
        Assert.Contains("42: a book", program.Output);
    }

    [PeerFact(Need.LongRun)]
    public void Aspire_package_adds_a_broker_to_an_app_host()
    {
        const string Program = """
            using Aspire.Hosting;
            using Barnabas.Aspire.Hosting;

            var builder = DistributedApplication.CreateBuilder(args);
            builder.AddBarnabas("kafka");
            builder.Build().Run();
            """;
        var folder = CreateProject("aspire", Program, "Barnabas.Aspire.Hosting", []);
        var manifest = Path.Join(folder, "manifest.json");
        packages.RunDotnet(folder, "run", "--", "--publisher", "manifest", "--output-path", manifest);
        Assert.Contains("barnabas:0.4.0", File.ReadAllText(manifest));
    }

    [PeerFact(Need.LongRun)]
    public void File_based_app_example_runs()
    {
        var folder = packages.CreateFolder("file");
        File.WriteAllText(Path.Join(folder, "orders.cs"), Snippets.With("docs/develop/embedded-broker.md", "#:package"));
        Assert.Equal("a book", packages.RunDotnet(folder, "run", "orders.cs").Trim());
    }

    [PeerTheory(Need.LongRun)]
    [InlineData(0), InlineData(1)]
    public void Tool_serves_requests_through_dnx_and_after_installation(int commandIndex)
    {
        const string Options = "--listen 127.0.0.1:0 --data data";
        var folder = packages.CreateFolder($"tool-{commandIndex}");
        var command =
            $"{Snippets.Commands(Snippets.With("docs/get-started/install.md", "dnx barnabas"))[commandIndex]} --source "
            + $"{Checkout.At("artifacts/packages")}";

        // Not every SDK installation puts dnx on the PATH. It is a shortcut for dotnet dnx.
        var script =
            commandIndex == 0 ? $"exec dotnet {command} --yes {Options}" : $"{command} && exec .dotnet/tools/barnabas start {Options}";
        var environment = new Dictionary<string, string>
        {
            ["DOTNET_CLI_HOME"] = folder,
            ["NUGET_PACKAGES"] = Path.Join(folder, "packages"),
            ["DOTNET_NOLOGO"] = "1",
        };
        using var tool = ChildProcess.Start("sh", ["-c", script], folder, environment);
        PageRunner.WaitUntilReady(tool);
        using (var client = new WireClient(int.Parse(Regex.Match(PageRunner.FindReadyLine(tool)!, @"127\.0\.0\.1:(\d+)").Groups[1].Value)))
        {
            Assert.Single(client.Call<MetadataResponse>(new MetadataRequest { Topics = [] }, 9).Brokers);
        }

        // With dnx, the broker is a child of an SDK process, so a signal would not reach it directly.
        if (commandIndex == 1)
        {
            PageRunner.Stop(tool);
        }
    }

    /// <summary>Creates a project from the example in a package's README, and returns its folder.</summary>
    private string CreateReadmeProject(string name, string package, params string[] otherPackages) =>
        CreateProject(name, PackedPackages.ReadExample($"packaging/{package}/README.md", "using"), package, otherPackages);

    private string CreateProject(string name, string program, string package, string[] otherPackages)
    {
        var folder = packages.CreateFolder(name);
        File.WriteAllText(Path.Join(folder, "Program.cs"), program);
        File.WriteAllText(
            Path.Join(folder, "Program.csproj"),
            $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net11.0</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <Nullable>enable</Nullable>
              </PropertyGroup>
              <ItemGroup>
                <PackageReference Include="{package}" Version="0.4.0" />
                {string.Concat(
                from id in otherPackages
                select $"<PackageReference Include=\"{id}\" Version=\"{GetPackageVersion(id)}\" />"
            )}
              </ItemGroup>
            </Project>
            """
        );
        return folder;
    }

    private static string GetPackageVersion(string package) =>
        XDocument
            .Load(Checkout.At("Directory.Packages.props"))
            .Descendants("PackageVersion")
            .Single(version => (string?)version.Attribute("Include") == package)
            .Attribute("Version")!
            .Value;
}
