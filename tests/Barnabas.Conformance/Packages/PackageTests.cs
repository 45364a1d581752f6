using System.Text.RegularExpressions;
using System.Xml.Linq;
using Barnabas.Broker;
using Barnabas.Conformance.Pages;
using Barnabas.Conformance.Support;
using Barnabas.Messages;
using Barnabas.Shared;

namespace Barnabas.Conformance.Packages;

/// <summary>Installs and runs the NuGet packages as a user would.</summary>
[Trait("Category", "Slow")]
public sealed class PackageTests(PackedPackages packages) : IClassFixture<PackedPackages>
{
    [Fact]
    public void Embedded_package_readme_test_passes()
    {
        var folder = packages.Folder("orders");
        File.WriteAllText(Path.Join(folder, "OrderTests.cs"), PackedPackages.Program("packaging/Barnabas.Embedded/README.md", "using"));
        File.WriteAllText(Path.Join(folder, "Orders.csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <TargetFramework>net10.0</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <Nullable>enable</Nullable>
              </PropertyGroup>
              <ItemGroup>
                <PackageReference Include="Barnabas.Embedded" Version="0.1.0" />
                {string.Concat(from id in (string[])["Confluent.Kafka", "Microsoft.NET.Test.Sdk", "xunit", "xunit.runner.visualstudio"]
                               select $"<PackageReference Include=\"{id}\" Version=\"{VersionOf(id)}\" />")}
              </ItemGroup>
            </Project>
            """);
        Assert.Contains("Passed:     1", packages.Dotnet(folder, "test"));
    }

    [Fact]
    public async Task Client_package_readme_example_runs()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        var folder = Program("client", "Barnabas.Client");
        Assert.Equal("42: a book", packages.Dotnet(folder, "run", broker.BootstrapServers).Trim());
    }

    [Fact]
    public async Task Hosting_package_readme_example_runs_with_Native_AOT()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        var folder = Program("hosting", "Barnabas.Extensions.Hosting", "Microsoft.Extensions.Hosting");
        packages.Dotnet(folder, "publish", "-o", "out", "-p:PublishAot=true", "-p:CppCompilerAndLinker=gcc", "-warnaserror");
        string[] settings = ["--Kafka:bootstrap.servers=" + broker.BootstrapServers, "--Kafka:Consumer:auto.offset.reset=earliest"];
        using var program = Child.Start(Path.Join(folder, "out", "Program"), settings, folder);
        Assert.Equal(0, program.WaitForExit());
        Assert.Contains("42: a book", program.Output);
    }

    [Fact]
    public void File_based_app_example_runs()
    {
        var folder = packages.Folder("file");
        File.WriteAllText(Path.Join(folder, "orders.cs"), Snippets.With("docs/develop/embedded-broker.md", "#:package"));
        Assert.Equal("a book", packages.Dotnet(folder, "run", "orders.cs").Trim());
    }

    [Theory]
    [InlineData(0), InlineData(1)]
    public void Tool_serves_requests_through_dnx_and_after_installation(int way)
    {
        const string Options = "--listen 127.0.0.1:0 --data data";
        var folder = packages.Folder($"tool-{way}");
        var command = $"{Snippets.Commands(Snippets.With("docs/get-started/install.md", "dnx barnabas"))[way]} --source {Checkout.At("artifacts/packages")}";

        // Not every SDK installation puts dnx on the PATH. It is a shortcut for dotnet dnx.
        var script = way == 0 ? $"exec dotnet {command} --yes {Options}" : $"{command} && exec .dotnet/tools/barnabas start {Options}";
        var own = new Dictionary<string, string> { ["DOTNET_CLI_HOME"] = folder, ["NUGET_PACKAGES"] = Path.Join(folder, "packages"), ["DOTNET_NOLOGO"] = "1" };
        using var tool = Child.Start("sh", ["-c", script], folder, own);
        Reader.AwaitReady(tool);
        using (var client = new WireClient(int.Parse(Regex.Match(Reader.ReadyLine(tool)!, @"127\.0\.0\.1:(\d+)").Groups[1].Value)))
        {
            Assert.Single(client.Call<MetadataResponse>(new MetadataRequest { Topics = [] }, 9).Brokers);
        }

        // With dnx, the broker is a child of an SDK process, so a signal would not reach it directly.
        if (way == 1)
        {
            Reader.Stop(tool);
        }
    }

    /// <summary>Creates a project from the example in a package's README, and returns its folder.</summary>
    private string Program(string name, string package, params string[] others)
    {
        var folder = packages.Folder(name);
        File.WriteAllText(Path.Join(folder, "Program.cs"), PackedPackages.Program($"packaging/{package}/README.md", "using"));
        File.WriteAllText(Path.Join(folder, "Program.csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net10.0</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <Nullable>enable</Nullable>
              </PropertyGroup>
              <ItemGroup>
                <PackageReference Include="{package}" Version="0.1.0" />
                {string.Concat(from id in others select $"<PackageReference Include=\"{id}\" Version=\"{VersionOf(id)}\" />")}
              </ItemGroup>
            </Project>
            """);
        return folder;
    }

    private static string VersionOf(string package) =>
        XDocument.Load(Checkout.At("Directory.Packages.props")).Descendants("PackageVersion")
            .Single(version => (string?)version.Attribute("Include") == package).Attribute("Version")!.Value;
}
