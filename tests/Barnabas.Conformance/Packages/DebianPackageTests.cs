using System.Text.RegularExpressions;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Packages;

/// <summary>Installs and uses the Debian package that <c>./test --long</c> has built.</summary>
[Trait("Category", "Slow")]
public sealed class DebianPackageTests
{
    private const string Settings = "/etc/barnabas/server.properties";
    private const string Produce = "echo hello | barnabas produce greetings";
    private const string Consume = "barnabas consume greetings --from start -n 1";
    private const string ShowProcess = "systemctl show --value --property=MainPID barnabas";

    private static string Package => Directory.GetFiles(Checkout.At("artifacts/packages"), "barnabas_*_amd64.deb").Single();

    [ProgramFact(Need.LongRun, Need.PackageTools)]
    public void Upgrade_keeps_the_service_running_and_purge_keeps_the_data()
    {
        using var machine = DebianMachine.Boot();
        Install(machine);
        Assert.Equal("0\n", machine.RunScript(ShowProcess));
        Assert.Equal("disabled\n", machine.Run(default, "systemctl", "is-enabled", "barnabas").Text);
        machine.RunScript($"echo num.partitions=2 >>{Settings}; systemctl enable --now barnabas; {Produce}");
        var process = machine.RunScript(ShowProcess).Trim();
        Assert.Equal("barnabas\n", machine.RunScript($"stat -c %U /proc/{process}"));
        Assert.Matches(@"(?m)^\S+ / \S+ ro\b", machine.RunScript($"cat /proc/{process}/mounts"));

        var upgrade = machine.RunScript(
            """
            dpkg-deb --raw-extract barnabas_*.deb next
            sed -i 's/^Version: .*/&+1/' next/DEBIAN/control
            dpkg-deb -Znone --build next
            dpkg --install next.deb
            """
        );
        Assert.Equal(process, machine.RunScript(ShowProcess).Trim());
        Assert.Contains("until you restart it", upgrade);
        Assert.Equal("root:barnabas 640\n", machine.RunScript($"stat -c '%U:%G %a' {Settings}"));
        Assert.Equal("hello\n", machine.RunScript($"systemctl restart barnabas; {Consume}"));

        machine.RunScript("dpkg --remove barnabas");
        Assert.Equal("0\n", machine.RunScript(ShowProcess));
        Assert.False(File.Exists(machine.At("usr/bin/barnabas")));
        Assert.EndsWith("num.partitions=2\n", File.ReadAllText(machine.At(Settings)));

        machine.RunScript("dpkg --purge barnabas");
        Assert.Equal("", machine.RunScript("find /etc /usr -name '*barnabas*'"));
        Assert.Equal("barnabas\n", machine.RunScript("stat -c %U /var/lib/barnabas/data/greetings-1"));
        Install(machine);
        Assert.Equal("hello\n", machine.RunScript($"systemctl start barnabas; {Consume}"));
    }

    [ProgramFact(Need.LongRun, Need.PackageTools)]
    public void Package_takes_over_the_data_of_the_unit_from_the_archive()
    {
        using var machine = DebianMachine.Boot();
        Command.Run("cp", ["-a", $"{Image.Root}/opt/barnabas", machine.At("opt")]).Succeeded();
        machine.RunScript(
            $"""
            install -D -m 644 /opt/barnabas/server.properties {Settings}
            cp /opt/barnabas/barnabas.service /etc/systemd/system
            systemctl enable --now barnabas
            PATH=/opt/barnabas:$PATH
            {Produce}
            systemctl disable --now barnabas
            rm -r /etc/systemd/system/barnabas.service /opt/barnabas
            """
        );
        Install(machine);
        Assert.Equal("hello\n", machine.RunScript($"systemctl enable --now barnabas; {Consume}"));
    }

    [ProgramFact(Need.LongRun, Need.PackageTools)]
    public void Shells_load_the_installed_completions_and_the_manual_has_every_command()
    {
        using var machine = DebianMachine.Boot();
        Install(machine);
        const string Bash = """
            source /usr/share/bash-completion/bash_completion
            __load_completion barnabas
            COMP_WORDS=(barnabas topic cr) COMP_CWORD=2 COMP_LINE='barnabas topic cr' COMP_POINT=17
            _barnabas
            echo "${COMPREPLY[@]}"
            """;
        Assert.Equal("create\n", machine.Run(default, "bash", "-c", Bash).Succeeded().Text);

        // zsh completes only on a terminal. Ctrl-A and "echo" turn the completed line into output.
        const string Zsh = """
            zmodload zsh/zpty
            zpty shell zsh -f
            zpty -w shell 'fpath=($XDG_DATA_DIRS/zsh/vendor-completions $fpath); autoload compinit; compinit -uD; bindkey -e; PS1=ready%%'
            zpty -r shell line '*ready%[^%]*'
            zpty -w shell $'barnabas topic cr\t $((6*7))\C-aecho '
            zpty -r shell line '* 42*'
            print -r $line
            """;
        Assert.Contains("barnabas topic create 42", RunOnHost("zsh", "-fc", Zsh));
        Assert.Equal("create\n", RunOnHost("fish", "-c", "complete -C 'barnabas topic cr'"));

        var manual = RunOnHost("man", "-M", machine.At("usr/share/man"), "barnabas");
        var usages = Regex.Matches(File.ReadAllText(Checkout.At("docs/reference/commands.md")), "(?<=Usage: `)barnabas( [a-z0-9-]+)+");
        Assert.NotEmpty(usages);
        Assert.All(usages, usage => Assert.Contains($" {usage.Value}\n", manual));
        Assert.Contains(@"-f, --format <'%k\t%v'>", manual);

        string RunOnHost(params string[] command)
        {
            string[] folders =
            [
                $"HOME={machine.At("tmp")}",
                $"XDG_DATA_DIRS={machine.At("usr/share")}",
                $"PATH=/usr/bin:{machine.At("usr/bin")}",
            ];
            return machine.RunClient(default, ["env", "-i", "TERM=vt100", .. folders, .. command]).Succeeded().Text;
        }
    }

    [ProgramFact(Need.LongRun, Need.PackageTools)]
    public void Package_contains_the_manual_whose_links_lead_to_its_changelog()
    {
        using var folder = new TempFolder();
        Command.Run("dpkg-deb", ["--extract", Package, folder.Path]).Succeeded();
        var documents = folder.At("usr/share/doc/barnabas");
        Archives.AssertContainsManual(documents);
        Assert.Contains("](../../NEWS.gz)", File.ReadAllText(Path.Join(documents, "docs/operate/upgrades.md")));
        Assert.True(File.Exists(Path.Join(documents, "NEWS.gz")));
    }

    [ProgramFact(Need.LongRun, Need.PackageTools)]
    public void Lintian_reports_no_errors_or_warnings() => Command.Run("lintian", ["--fail-on=error,warning", Package]).Succeeded();

    private static void Install(Container machine)
    {
        File.Copy(Package, machine.At(Path.GetFileName(Package)), overwrite: true);
        var file = Snippets.With("docs/get-started/install.md", "sudo apt install").Trim().Split(' ')[^1];
        machine.RunScript($"dpkg --force-confold --install {file}");
    }
}
