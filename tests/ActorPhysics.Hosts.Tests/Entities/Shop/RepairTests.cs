using System.Text;
using System.Text.Json.Nodes;
using ActorPhysics.Entities;
using ActorPhysics.Entities.Events;
using ActorPhysics.Testing;

namespace ActorPhysics.Hosts.Tests.Entities.Shop;

/// <summary>The commands that change entities past their handlers.</summary>
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class RepairTests
{
    [Theory]
    [BothHosts]
    public async Task Put_and_delete_check_the_version_and_keep_indexes_watches_and_lists_right(Host host)
    {
        await using HostCluster cluster = await Customers.StartAsync(host);
        await cluster.UntilEntitiesAreCurrentAsync();
        EntityClient entities = cluster.EntitiesOf(1).WithTimeout(Customers.Patience);
        EntityStates<CustomerState> states = entities.States<CustomerState>();
        await entities.Get<Customer>("a").AskAsync(new Rename("Anna", "a@shop"));
        await entities.Get<Customer>("b").AskAsync(new Rename("Ben", "b@shop"));
        string version = (string)JsonNode.Parse(await cluster.SucceedsAsync("entities", "get", "customer", "a", "--json"))!["version"]!;
        const string Anne = """{"tenant":"default","email":"anne@shop","name":"Anne","padding":""}""";
        Task<CustomerState> watched = states.WaitUntilAsync("a", state => state.Name == "Anne");

        await RefusedAsync(cluster, $"It exists, with the version {version}", "put", "customer", "a", Anne);
        await RefusedAsync(cluster, "It has changed", "put", "customer", "a", Anne, "--if-version", "00000000000000ff");
        await RefusedAsync(cluster, "Another customer has the same", "put", "customer", "a", Anne.Replace("anne@", "b@"), "--force");
        await RefusedAsync(cluster, "'name' has a wrong value", "put", "customer", "a", """{"name":1}""", "--force");
        await RefusedAsync(cluster, "nmae", "put", "customer", "a", """{"nmae":"Anne"}""", "--force");
        await RefusedAsync(cluster, "costumer", "put", "costumer", "a", Anne);
        Assert.Contains("would change", await cluster.SucceedsAsync("entities", "put", "customer", "a", Anne, "--if-version", version, "--dry-run"));
        Assert.Equal("Anna", (await states.GetAsync("a"))?.Name);
        await cluster.SucceedsAsync("entities", "put", "customer", "a", Anne, "--if-version", version);

        Assert.Equal("anne@shop", (await watched).Email);
        Assert.Equal(["a"], (await states.FindAsync(customer => customer.Name, "Anne")).Items.Keys);
        Assert.Empty((await states.FindAsync(customer => customer.Name, "Anna")).Items);
        Assert.Equal("Anna", await entities.Get<Customer>("a").AskAsync(new Reveal("last line")));
        await Assert.ThrowsAsync<RefusedException>(() => entities.Get<Customer>("c").AskAsync(new Rename("Cleo", "anne@shop")));

        await RefusedAsync(cluster, "It has changed", "delete", "customer", "a", "--if-version", version);
        await cluster.SucceedsAsync("entities", "delete", "customer", "a", "--force");
        Assert.Null(await states.GetAsync("a"));
        Assert.Equal(1, await entities.Events<Renamed>("customer").HistoryAsync("a").CountAsync(each => !each.IsErasure));
        await RefusedAsync(cluster, "costumer", "delete", "costumer", "a", "--erase");
        await RefusedAsync(cluster, "no such entity; any events that it had are erased", "delete", "customer", "a", "--erase");
        Assert.Equal(0, await entities.Events<Renamed>("customer").HistoryAsync("a").CountAsync(each => !each.IsErasure));
    }

    [Theory]
    [BothHosts]
    public async Task States_come_back_from_a_backup_and_each_bad_line_is_named(Host host)
    {
        await using HostCluster cluster = await Customers.StartAsync(host, machines => machines.AddEntity<Shelf>("shelf"));
        EntityClient entities = cluster.EntitiesOf(1).WithTimeout(Customers.Patience);
        string[] ids = ["x/line\nbreak", "x/\u001b[31mred", .. Enumerable.Range(0, 100).Select(number => $"x/{number}")];
        await Task.WhenAll(ids.Append("other").SelectMany(id => "ab".Select(book => entities.Get<Shelf>(id).AskAsync(new Put($"{book}")))));
        string before = await cluster.SucceedsAsync("entities", "export", "shelf", "--prefix", "x/");
        string backup = Path.Combine(cluster.Folder, "nightly.backup");
        await cluster.SucceedsAsync("backup", backup);
        await Task.WhenAll(ids.Take(50).Append("other").Select(id => entities.Get<Shelf>(id).AskAsync(new Put("damage"))));

        string saved = await cluster.SucceedsAsync("entities", "export", "shelf", "--prefix", "x/", "--backup", backup);
        IEnumerable<string> onlyStates = Lines(saved).Select(line => line.Split(",\"asOf\"")[0] + "}");
        Assert.Equal(Lines(before).Order(StringComparer.Ordinal), onlyStates.Order(StringComparer.Ordinal));
        string listed = await cluster.SucceedsAsync("entities", "list", "shelf", "--most", "200");
        Assert.Equal(103, Lines(listed).Length);
        Assert.DoesNotContain('\u001b', listed + saved);

        string file = Path.Combine(cluster.Folder, "shelves.jsonl");
        await File.WriteAllTextAsync(file, saved.ReplaceLineEndings("\r\n"), new UTF8Encoding(encoderShouldEmitUTF8Identifier: true));
        Assert.Contains("0 put back, 50 refused", (await cluster.RunAsync("entities", "import", file)).Output);
        Assert.Contains(
            "102 would be put back", await cluster.SucceedsAsync("entities", "import", file, "--force", "--dry-run"));
        Assert.Contains("102 put back, 0 refused", await cluster.SucceedsAsync("entities", "import", file, "--force"));
        Assert.Equal(StatesOf(before), StatesOf(await cluster.SucceedsAsync("entities", "export", "shelf", "--prefix", "x/")));
        Assert.Equal(3, await entities.Get<Shelf>("x/1").AskAsync(new Put("c")));
        Assert.Equal(3, await entities.Get<Shelf>("x/1").AskAsync(new Put("C")));
        Assert.Equal(3, await entities.Get<Shelf>("other").AskAsync(new Put("damage")));

        await File.WriteAllBytesAsync(file, [.. """
            {"type":"shelf","id":"new","state":{}}
            {"type":"shelf","id":"new","state":{}}
            {"type":"shelf","id":"half","state":{
            {"type":"shelf","id":7,"state":{}}
            {"type":"$unique","id":"a","state":{}}
            {"type":"shelf","id":"typo","sate":{}}
            {"type":"shelf","id":"null","state":null}
            {"type":"shelf","id":"
            """u8, 0xe4, .. "\",\"state\":{}}"u8]);
        var mixed = await cluster.RunAsync("entities", "import", file);
        Assert.Equal((1, "1 changed, 0 unchanged, 7 refused"), (mixed.ExitCode, mixed.Output.Trim()));
        Assert.All(Enumerable.Range(2, 7), line => Assert.Contains($"line {line}: ", mixed.Errors));
    }

    [Fact]
    public async Task Lines_of_an_import_take_the_unique_values_that_other_lines_free()
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone);
        await cluster.UntilEntitiesAreCurrentAsync();
        EntityClient entities = cluster.EntitiesOf(1).WithTimeout(Customers.Patience);
        await Task.WhenAll(Enumerable.Range(0, 8).Select(i => entities.Get<Customer>($"{i}").AskAsync(new Rename("Anna", $"{i}@shop"))));
        await entities.Get<Customer>("holder").AskAsync(new Rename("Ben", "kept@shop"));
        string file = Path.Combine(cluster.Folder, "customers.jsonl");
        await File.WriteAllLinesAsync(file, [.. Enumerable.Range(0, 8).Select(i => Line($"{i}", $"{i + 1}@shop")), Line("rival", "kept@shop")]);

        var import = await cluster.RunAsync("entities", "import", file, "--force");

        Assert.Equal((1, "8 changed, 0 unchanged, 1 refused"), (import.ExitCode, import.Output.Trim()));
        Assert.Contains("line 9: customer/rival: Another customer has the same", import.Errors);

        static string Line(string id, string email) =>
            $$$"""{"type":"customer","id":"{{{id}}}","state":{"tenant":"default","email":"{{{email}}}","name":"Anna","padding":""}}""";
    }

    [Fact]
    public async Task A_state_that_is_written_by_hand_gets_the_comparers_of_its_class()
    {
        await using HostCluster cluster = await Customers.StartAsync(Host.Standalone, machines => machines.AddEntity<Shelf>("shelf"));
        EntityClient entities = cluster.EntitiesOf(1).WithTimeout(Customers.Patience);
        const string Given = """{"tags":["new"],"boxes":[{"counts":{"ink":1}}],"builtAt":"2030-05-06T07:08:09Z"}""";
        await entities.Get<Shelf>("used").AskAsync(new Put("a"));

        await RefusedAsync(cluster, "state._books is missing", "put", "shelf", "used", Given, "--force");
        await cluster.SucceedsAsync("entities", "put", "shelf", "used", Given, "--force", "--convert");
        await cluster.SucceedsAsync("entities", "put", "shelf", "new", Given);
        await cluster.SucceedsAsync("entities", "put", "shelf", "converted", Given, "--convert");
        await cluster.SucceedsAsync("entities", "put", "shelf", "copy", await cluster.SucceedsAsync("entities", "get", "shelf", "new"));
        await RefusedAsync(cluster, "state.tags is null", "put", "shelf", "null", """{"tags":null}""");

        IReadOnlyDictionary<string, ShelfState> shelves = (await entities.States<ShelfState>().ListAsync()).Items;
        Assert.Equal(4, shelves.Count);
        Assert.All(shelves.Values, shelf => Assert.True(shelf.Tags.Contains("NEW") && shelf.Boxes[0].Counts.ContainsKey("INK")));
    }

    [Fact]
    public async Task A_repair_waits_for_a_flag_while_a_reader_follows_the_type_and_then_tells_it()
    {
        await using HostCluster cluster =
            await Customers.StartAsync(
                Host.Standalone, machines => machines.AddEntity<Customer>("customer").AddEntity<Cart>("cart"));
        await cluster.UntilEntitiesAreCurrentAsync();
        EntityClient entities = cluster.EntitiesOf(1).WithTimeout(Customers.Patience);
        await entities.Get<Customer>("a").AskAsync(new Rename("Anna", "a@shop"));
        await new ConsumerRoster(entities.Caller).AddAsync(new ConsumerId("customer", "names", IsProjection: true));
        string file = Path.Combine(cluster.Folder, "customers.jsonl");
        string line = (await cluster.SucceedsAsync("entities", "export", "customer"))
            .Replace("Anna", "Anne", StringComparison.Ordinal);
        await File.WriteAllTextAsync(file, line);

        await RefusedAsync(cluster, "the projection 'names' of 'customer'", "import", file);
        await RefusedAsync(cluster, "--ignore-readers", "put", "customer", "b", "{}");
        await RefusedAsync(cluster, "--ignore-readers", "delete", "customer", "a", "--force");
        await cluster.SucceedsAsync("entities", "import", file, "--ignore-readers");
        await cluster.SucceedsAsync("entities", "delete", "customer", "a", "--force", "--ignore-readers");

        Assert.Equal(2, await entities.Events<People.WasPutBack>("customer").HistoryAsync("a").CountAsync());
        await cluster.SucceedsAsync("entities", "put", "cart", "a", "{}");
        await File.WriteAllTextAsync(file, await cluster.SucceedsAsync("entities", "export", "cart"));
        await cluster.SucceedsAsync("entities", "import", file);
    }

    [Fact]
    public async Task A_slip_in_an_edited_export_changes_nothing_and_is_named()
    {
        await using HostCluster cluster =
            await Customers.StartAsync(Host.Standalone, machines => machines.AddEntity<Cart>("cart"));
        const string State = """{"owner":"Anna","note":"gift","tags":["new"],"items":[{"sku":"ink","count":2}]}""";
        await cluster.SucceedsAsync("entities", "put", "cart", "a", State);
        string line = await cluster.SucceedsAsync("entities", "export", "cart");
        string file = Path.Combine(cluster.Folder, "carts.jsonl");
        (string Before, string After, string Reason)[] slips =
        [
            ("\"Anna\"", "null", "state.owner is null"),
            ("[\"new\"]", "null", "state.tags is null"),
            ("\"new\"", "null", "state.tags[] is null"),
            ("\"ink\"", "null", "state.items[].sku is null"),
            ("\"note\":\"gift\",", "", "state.note is missing"),
            (",\"count\":2", "", "state.items[0].count is missing"),
            ("\"owner\"", "\"onwer\"", "has no member 'onwer', and the state lacks 'owner'"),
            ("\"a\"", "\"a \"", "begins or ends with a space"),
            ("\"a\"", "\"a\u0308\"", "has an accent"),
            ("\"form\":0", "\"form\":0.0", "Its 'form' is 0.0"),
            (line, "// carts", "line 1: It is not valid JSON"),
            (line, $"[{line}]", "an array"),
            (line, "\n", "the file is empty"),
        ];

        foreach ((string before, string after, string reason) in slips)
        {
            await File.WriteAllTextAsync(file, line.Replace(before, after, StringComparison.Ordinal));
            var import = await cluster.RunAsync("entities", "import", file, "--force");
            Assert.Contains(reason, import.Errors);
            Assert.NotEqual(0, import.ExitCode);
        }

        Assert.Equal(line, await cluster.SucceedsAsync("entities", "export", "cart"));
        await File.WriteAllTextAsync(file, line.Replace("\"gift\"", "null", StringComparison.Ordinal));
        Assert.StartsWith("1 changed", await cluster.SucceedsAsync("entities", "import", file));
    }

    [Fact]
    public async Task An_unreadable_entity_is_repaired_and_migration_steps_run_only_when_asked()
    {
        bool isNewBuild = false;
        await using HostCluster cluster = await Customers.StartAsync(
            Host.Standalone, machines => _ = isNewBuild ? machines.AddEntity<Priced>("thing") : machines.AddEntity<Customer>("thing"));
        await cluster.SucceedsAsync("entities", "put", "thing", "a", """{"name":"Anna"}""");
        await cluster.SucceedsAsync("entities", "put", "thing", "b", """{"name":"Ben"}""");
        await cluster.StopAsync(1);
        isNewBuild = true;
        await cluster.StartAsync(1);
        EntityStates<PricedState> states = cluster.EntitiesOf(1).WithTimeout(Customers.Patience).States<PricedState>();
        await EntityCluster.FailsAsync(EntityFailure.IncompatibleState, () => states.GetAsync("a"));

        await RefusedAsync(cluster, "add \"$version\":1", "put", "thing", "a", """{"price":5}""", "--force");
        await cluster.SucceedsAsync("entities", "put", "thing", "a", """{"$version":1,"price":5}""", "--force");
        await cluster.SucceedsAsync("entities", "put", "thing", "c", """{"price":5}""", "--convert");
        await cluster.SucceedsAsync("entities", "delete", "thing", "b", "--force");

        Assert.Equal(5, (await states.GetAsync("a"))?.Price);
        Assert.Null(await states.GetAsync("b"));
        Assert.Equal(500, (await states.GetAsync("c"))?.Price);
    }

    [Fact]
    public async Task An_export_keeps_which_members_an_older_build_has_left_stale()
    {
        bool isOlderBuild = false;
        await using HostCluster cluster = await Customers.StartAsync(
            Host.Standalone, machines => _ = isOlderBuild ? machines.AddEntity<OlderOven>("oven") : machines.AddEntity<Oven>("oven"));
        await cluster.EntitiesOf(1).Get<Oven>("a").AskAsync(new Heat(100));
        await RestartAsync(isOlder: true);
        await cluster.EntitiesOf(1).Get<OlderOven>("a").AskAsync(new Heat(200));
        await RestartAsync(isOlder: false);
        EntityStates<OvenState> states = cluster.EntitiesOf(1).States<OvenState>();
        Assert.Equal(200, (await states.GetAsync("a"))?.Degrees);

        JsonNode line = JsonNode.Parse(await cluster.SucceedsAsync("entities", "export", "oven"))!;
        line["id"] = "copy";
        string file = Path.Combine(cluster.Folder, "ovens.jsonl");
        await File.WriteAllTextAsync(file, line.ToJsonString());
        await cluster.SucceedsAsync("entities", "import", file, "--force", "--convert");

        Assert.Equal(200, (await states.GetAsync("copy"))?.Degrees);

        async Task RestartAsync(bool isOlder)
        {
            await cluster.StopAsync(1);
            isOlderBuild = isOlder;
            await cluster.StartAsync(1);
        }
    }

    private static string[] Lines(string output) => output.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    private static IEnumerable<string> StatesOf(string export) =>
        Lines(export).Select(line => line[line.IndexOf("\"state\"", StringComparison.Ordinal)..]);

    private static async Task RefusedAsync(HostCluster cluster, string reason, params string[] command)
    {
        var result = await cluster.RunAsync(["entities", .. command]);
        Assert.Contains(reason, result.Errors);
        Assert.Equal(1, result.ExitCode);
    }

    public sealed record Put(string Book) : IRequest<int>;

    /// <summary>Plain JSON holds neither a private field nor a comparer.</summary>
    public sealed class ShelfState
    {
        private SortedSet<string> _books = new(StringComparer.OrdinalIgnoreCase);

        public HashSet<string> Tags { get; set; } = new(StringComparer.OrdinalIgnoreCase);
        public List<Box> Boxes { get; set; } = [];
        public DateTimeOffset BuiltAt { get; set; }

        public int Add(string book)
        {
            _books = new SortedSet<string>(_books, _books.Comparer) { book };
            return _books.Count;
        }
    }

    public sealed class Box
    {
        public Dictionary<string, int> Counts { get; } = new(StringComparer.OrdinalIgnoreCase);
    }

    public sealed class Shelf : Entity<ShelfState>
    {
        public int Handle(Put put) => State.Add(put.Book);
    }

    public sealed record Item(string Sku, int Count);

    public sealed class CartState
    {
        public string Owner { get; set; } = null!;
        public string? Note { get; set; } = "none";
        public List<string> Tags { get; set; } = [];
        public List<Item> Items { get; set; } = [];
    }

    public sealed class Cart : Entity<CartState>
    {
        public void Handle(Item item) => State.Items.Add(item);
    }

    public sealed record Heat(int Degrees);

    public sealed class OvenState
    {
        private int _tenths;

        public int Degrees { get => _tenths / 10; set => _tenths = value * 10; }
    }

    public sealed class OlderOvenState
    {
        public int Degrees { get; set; }
    }

    public sealed class Oven : Entity<OvenState>
    {
        public void Handle(Heat heat) => State.Degrees = heat.Degrees;
    }

    public sealed class OlderOven : Entity<OlderOvenState>
    {
        public void Handle(Heat heat) => State.Degrees = heat.Degrees;
    }

    public sealed class PricedState
    {
        public long Price { get; set; }

        [MigrationStep(1)]
        public static void ToCents(JsonObject json) => json["price"] = (long)json["price"]! * 100;
    }

    public sealed class Priced : Entity<PricedState>
    {
        public int Handle(Put put) => (int)State.Price;
    }
}
