using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using ActorPhysics.Cli.Tests;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Template;

/// <summary>Runs a copy of the template's program from which files of RocksDB are missing.</summary>
[Trait(TestLevel.Name, TestLevel.Full)]
public sealed class EntityStorageTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("actorphysics-storage-");
    private readonly string _url = $"http://127.0.0.1:{LoopbackPorts.Find(1)[0]}";

    public void Dispose() => _folder.Delete(recursive: true);

    [UnixFact]
    public async Task Without_the_native_library_no_space_is_founded_and_with_it_the_entities_lie_on_disk()
    {
        await using (CliProcess broken = Start(without: "librocksdb"))
        {
            Assert.Contains("RocksDB's native library", await broken.SaysAsync("does not create the entities' space"), StringComparison.Ordinal);
        }

        await using CliProcess repaired = Start(without: null);
        await repaired.SaysAsync("Entities lie on disk");
    }

    [UnixFact]
    public async Task A_space_in_memory_opens_without_the_native_library_and_every_start_says_so()
    {
        await using (CliProcess first = Start(without: "rocksdb"))
        {
            await first.SaysAsync("Entities lie in memory, because the application does not reference");
            Assert.Equal(5, await DepositAsync());
        }

        await using CliProcess second = Start(without: "librocksdb");
        await second.SaysAsync("Entities lie in memory, because RocksDB's native library");
        Assert.Equal(10, await DepositAsync());
    }

    private CliProcess Start(string? without)
    {
        string program = Path.GetFileName(TemplateService.ProgramPath);
        string source = AppContext.BaseDirectory;
        string[] runtimes = Directory.GetFiles(Path.Combine(source, "runtimes"), "*", SearchOption.AllDirectories);
        foreach (string file in Directory.GetFiles(source).Concat(runtimes).Where(IsDeployed))
        {
            var copy = new FileInfo(InFolder(Path.GetRelativePath(source, file)));
            if (!copy.Exists)
            {
                copy.Directory!.Create();
                File.Copy(file, copy.FullName);
            }
        }

        return CliProcess.StartOther(
            Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "../../../dotnet"), "exec",
            "--runtimeconfig", InFolder("actorphysics.runtimeconfig.json"), "--depsfile", InFolder(TemplateService.Dependencies), InFolder(program),
            "--contentRoot", _folder.CreateSubdirectory("content").FullName, "--urls", _url,
            "--Physics:NeedsAuthorization=false",
            "--Physics:ConnectionString", Quoted.DataSource(InFolder("node.db")));

        bool IsDeployed(string file) => without is null || !Path.GetFileName(file).Contains(without, StringComparison.OrdinalIgnoreCase);
    }

    private string InFolder(string name) => Path.Combine(_folder.FullName, name);

    private async Task<long> DepositAsync()
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        http.DefaultRequestHeaders.Add("Idempotency-Key", Guid.NewGuid().ToString());
        JsonNode? balance = null;
        await HostCluster.UntilAsync(async () => await Record.ExceptionAsync(async () =>
        {
            using HttpResponseMessage response = await http.PostAsJsonAsync($"{_url}/deposits", new { account = "anna", cents = 5 });
            balance = await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonNode>();
        }) is null);
        return (long)balance!["cents"]!;
    }
}
