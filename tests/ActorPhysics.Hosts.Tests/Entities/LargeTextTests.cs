using System.Text.Json;
using ActorPhysics.Client;
using ActorPhysics.Entities;
using ActorPhysics.Hosts.Tests.Entities;
using ActorPhysics.Testing;

[assembly: StoredWithOptions(typeof(JsonSerializerOptions), nameof(JsonSerializerOptions.Web), typeof(LargeTextTests.Untyped))]

namespace ActorPhysics.Hosts.Tests.Entities;

[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class LargeTextTests
{
    [Fact]
    public async Task A_new_index_finds_text_in_either_spelling()
    {
        await using HostCluster cluster = await StartAsync(Host.Standalone);
        EntityClient entities = cluster.EntitiesOf(1).WithTimeout(Eventually.Patience);
        await Task.WhenAll(Enumerable.Range(0, 200).Select(number =>
            entities.Get<Article>($"{number:D3}").AskAsync(new Write(number < 196 ? "Юля" : "Яна", new(new string('я', number % 2 * 45_000))))));

        EntityClient later = EntityClient.Remote(await cluster.ConnectAsync()).WithTimeout(Eventually.Patience);
        EntityPage<IndexedArticle> found = await later.States<IndexedArticle>("article").FindAsync(article => article.Author, "Яна");

        Assert.Equal(["196", "197", "198", "199"], found.Items.Keys);
    }

    [Theory]
    [BothHosts]
    public async Task A_front_end_reads_items_that_have_been_through_an_export_and_a_tool_that_escapes(Host host)
    {
        await using HostCluster cluster = await StartAsync(host);
        ActorPhysicsClient connection = await cluster.ConnectAsync();
        EntityClient remote = EntityClient.Remote(connection).WithTimeout(Eventually.Patience);
        string text = string.Concat(Enumerable.Repeat("<<<<я😀", 25_000));
        string backup = Path.Combine(cluster.Folder, "backup");
        string file = Path.Combine(cluster.Folder, "export");
        await remote.Get("article", "a").AskAsync(new Write("Яна", new(text)));
        await cluster.SucceedsAsync("backup", backup);
        await remote.Get("article", "a").AskAsync(new Write("Яна", new("damage")));

        string line = (await cluster.RunAsync("entities", "export", "article", "--backup", backup)).Output;
        await File.WriteAllTextAsync(file, JsonSerializer.Serialize(JsonElement.Parse(line)));
        await cluster.SucceedsAsync("entities", "import", file, "--force");

        Assert.DoesNotContain(@"\uD83D", line, StringComparison.Ordinal);
        Assert.Equal(text, (await remote.States<ArticleState>("article").GetAsync("a"))!.Text);
        Assert.Equal(text, (await remote.Get("article", "a").ReadListAsync<Untyped>("drafts").SingleAsync()).Value.ToString());
    }

    private static Task<HostCluster> StartAsync(Host host) =>
        new HostCluster(host, nodes: 1) { Machines = (_, machines) => machines.AddEntity<Article>("article") }.StartAsync();

    public sealed record Untyped(object Value);

    public sealed record Write(string Author, Untyped Text);

    public sealed class ArticleState
    {
        public string Author { get; set; } = "";

        public string Text { get; set; } = "";
    }

    public sealed class IndexedArticle
    {
        [Indexed]
        public string Author { get; set; } = "";

        public string Text { get; set; } = "";
    }

    public sealed class Article : Entity<ArticleState>
    {
        private DurableList<Untyped> Drafts => ListOf<Untyped>("drafts");

        public void Handle(Write write)
        {
            State.Author = write.Author;
            State.Text = $"{write.Text.Value}";
            Drafts.Add(write.Text);
        }
    }
}
