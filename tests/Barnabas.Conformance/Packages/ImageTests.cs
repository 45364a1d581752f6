using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Packages;

/// <summary>Inspects the image of <c>./package image</c>, and runs it with the restrictions of production platforms.</summary>
[Trait("Category", "Slow")]
public sealed class ImageTests
{
    [ProgramTheory(Need.LongRun, Need.PackageTools)]
    [InlineData("oci-archive", "")]
    [InlineData("docker-archive", "barnabas:")]
    public void Skopeo_copies_the_image_by_its_name_in_both_formats(string format, string name)
    {
        using var folder = new TempFolder();
        Command.Run("skopeo", ["copy", $"{format}:{Image.Archive}:{name}{Image.Version}", $"dir:{folder.Path}"]).Succeeded();
        var description = Command.Run("skopeo", ["inspect", "--format={{.Os}}/{{.Architecture}} {{len .Layers}}", $"dir:{folder.Path}"]);
        Assert.Equal("linux/amd64 2\n", description.Succeeded().Text);
    }

    [ProgramFact(Need.LongRun, Need.PackageTools)]
    public void Image_lists_its_Debian_packages_with_their_licenses()
    {
        var list = Command.Run("dpkg-query", [$"--admindir={Image.Root}/var/lib/dpkg", "-Wf", "${Package} "]).Succeeded();
        var packages = list.Text.TrimEnd().Split(' ');
        Assert.All(["libc6", "libssl3", "tzdata"], name => Assert.Contains(name, packages));
        Assert.All(packages, name => Assert.NotEmpty(File.ReadAllText($"{Image.Root}/usr/share/doc/{name}/copyright")));
        Assert.True(File.Exists($"{Image.Root}/usr/share/common-licenses/GPL-3"));
        Assert.Contains("BEGIN CERTIFICATE", File.ReadAllText($"{Image.Root}/etc/ssl/certs/ca-certificates.crt"));
    }

    [ProgramFact(Need.LongRun, Need.PackageTools)]
    public void Image_has_no_settings_or_paths_of_the_build_host()
    {
        string[] settings = ["etc/hostname", "etc/hosts", "etc/resolv.conf", "etc/apt/sources.list", "var/lib/apt", "var/cache/apt"];
        Assert.DoesNotContain(settings, path => Path.Exists(Path.Join(Image.Root, path)));
        var search = Command.Run("grep", ["-rlF", Checkout.At("src"), Image.Root]);
        Assert.Equal((1, ""), (search.ExitCode, search.Text));
    }

    [ProgramTheory(Need.LongRun, Need.PackageTools)]
    [InlineData(null)]
    [InlineData(1_000_650_000)]
    public void Restricted_container_stops_cleanly_and_restarts_with_its_data(int? user)
    {
        using var container = Image.Run(new() { IsReadOnly = true, User = user is { } id ? (id, 0) : null });
        Image.WaitUntilHealthy(container);
        Assert.Matches($@"(?s)^Name:\tbarnabas\n.*Uid:\t{user ?? 1000}\t.*CapBnd:\t0+\n", container.RunScript("cat /proc/1/status"));
        Assert.Contains("Read-only file system", container.Run(default, "touch", "/tmp/file").Errors);

        // The padding makes the records worth compressing.
        container.RunScript("for codec in gzip lz4 snappy zstd; do printf %4000s $codec | barnabas produce codecs -z $codec; done");
        Assert.Contains("libzstd.so", container.RunScript("cat /proc/1/maps"));
        Assert.Equal(0, container.Stop());
        Assert.True(File.Exists(container.At("var/lib/kafka/data/.kafka_cleanshutdown")));

        container.Restart();
        Image.WaitUntilHealthy(container);
        Assert.Equal(
            "gzip\nlz4\nsnappy\nzstd\n",
            container
                .RunScript("kafka-console-consumer --bootstrap-server broker:9093 --topic codecs --from-beginning --max-messages 4")
                .Replace(" ", "")
        );
        Assert.All(Directory.GetFiles(container.At("opt/kafka/bin")), script =>
        {
            var name = Path.GetFileName(script);
            var help = container.Run(default, name, "--help");
            Assert.Contains(Path.GetFileNameWithoutExtension(name), help.Text + help.Errors);
        });
    }

    [ProgramFact(Need.LongRun, Need.PackageTools)]
    public void Restricted_container_serves_TLS_and_SCRAM_without_the_entry_point()
    {
        const string Script = """
            cd data
            barnabas cert node localhost
            exec /opt/barnabas/barnabas start --user admin --save admin.properties --tls localhost.pem
            """;
        using var container = Image.Run(
            new()
            {
                IsReadOnly = true,
                User = (12345, 0),
                Command = ["/bin/bash", "-ec", Script],
            }
        );
        container.WaitFor("\"ready\"");
        const string Settings = "--command-config data/admin.properties";
        Assert.Contains("SASL_SSL", container.RunScript("cat data/admin.properties"));
        container.RunScript($"echo hello | barnabas produce greetings {Settings}");
        Assert.Equal("hello\n", container.RunScript($"barnabas consume greetings --from start -n 1 {Settings}"));
        Assert.Equal(1, container.Run(default, "sh", "-c", $"barnabas topic list {Settings} -X sasl.password=wrong").ExitCode);
        Assert.Equal(0, container.Stop());
    }
}
