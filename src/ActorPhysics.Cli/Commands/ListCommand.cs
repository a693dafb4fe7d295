using System.Collections.Immutable;
using System.CommandLine;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using ActorPhysics.Cli.Causal;
using ActorPhysics.Client;
using ActorPhysics.Client.Causal;
using ActorPhysics.Client.Spaces;
using ActorPhysics.Core.Coordinates;
using ActorPhysics.Nodes;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Protos.Causal;

namespace ActorPhysics.Cli.Commands;

/// <summary>Lists the keys of a group or a space, holding one page in memory at a time.</summary>
internal sealed class ListCommand
{
    private readonly DataArgument _prefix = new("prefix") { Description = "List only keys that start with this text.", Arity = ArgumentArity.ZeroOrOne };
    private readonly Option<long?> _limit = new("--limit") { Description = "The maximum number of keys. Default: all." };
    private readonly Option<bool> _json = JsonText.Option("Print a JSON array of keys with their values.");
    private readonly Option<bool> _verbose = new("--verbose") { Description = "Print each reply's level, frontier, lag and certificate size to standard error.", Arity = ArgumentArity.Zero };
    private readonly ReadLevelOption _level = new();
    private readonly SessionOptions _session = new();
    private readonly ClusterAccess _access = new();
    private readonly CausalKeys _causal;

    private ListCommand() => _causal = new CausalKeys(_access, _json, _verbose);

    public static Command Create()
    {
        var list = new ListCommand();
        var command = new Command("list", "List keys in order, one per line. Example: actorphysics list invoice- --space orders")
        {
            list._prefix, list._limit, list._json, list._verbose,
        };
        list._level.AddTo(command);
        list._session.AddTo(command);
        list._access.AddTo(command);
        command.SetAction(list.RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellation)
    {
        long remaining = parsed.GetValue(_limit) ?? long.MaxValue;
        if (remaining < 1)
        {
            throw new ArgumentException("--limit must be at least 1");
        }

        ReadLevel level = _level.Of(parsed);
        CausalSession? session = _session.Open(parsed, parsed.GetValue(_level));
        await using ActorPhysicsClient connected = await _access.ConnectAsync(parsed, cancellation).ConfigureAwait(false);
        ActorPhysicsClient client = session is null ? connected : connected.WithSession(session);
        CausalSpaceClient? causal = await _causal.FindAsync(client, parsed, _level, cancellation).ConfigureAwait(false);
        using var output = new BufferedStream(StandardOutput.Open());
        using Utf8JsonWriter? json = parsed.GetValue(_json) ? new Utf8JsonWriter(output, new JsonWriterOptions { Indented = true }) : null;
        json?.WriteStartArray();
        for (string? from = ""; from is not null && remaining > 0;)
        {
            int limit = (int)Math.Min(remaining, KvLimits.DefaultRangeItems);
            (ImmutableArray<Row> items, from) = causal is not null
                ? await ReadCausalPageAsync(causal, parsed, from, limit, cancellation).ConfigureAwait(false)
                : await ReadPageAsync(client, parsed, from, limit, level, cancellation).ConfigureAwait(false);
            remaining -= items.Length;
            foreach (Row item in items)
            {
                if (json is null)
                {
                    output.Write(Encoding.UTF8.GetBytes(item.Key + Environment.NewLine));
                }
                else
                {
                    item.ToJson().WriteTo(json);
                }
            }

            json?.Flush();
        }

        if (json is not null)
        {
            json.WriteEndArray();
            json.Flush();
            output.WriteByte((byte)'\n');
        }

        _session.Close(parsed, session, Console.Error);
        return ExitCodes.Done;
    }

    private async Task<(ImmutableArray<Row> Items, string? Next)> ReadPageAsync(
        ActorPhysicsClient client, ParseResult parsed, string from, int limit, ReadLevel level, CancellationToken cancellation)
    {
        string prefix = parsed.GetValue(_prefix) ?? "";
        if (parsed.GetValue(_access.Space) is { } space)
        {
            KvSpacePage page = await new KvSpaceClient(client, space).RangeAsync(from, "", prefix, limit, level, cancellation: cancellation).ConfigureAwait(false);
            foreach (ShardAnswer part in page.Parts)
            {
                Describe(parsed, part.Reply);
            }

            return ([.. page.Items.Select(Row.Of)], page.Continuation);
        }

        var group = new KvClient(client, _access.GroupOf(parsed));
        Reply<KvResult> reply = await group.RangeAsync(from, "", prefix, limit, level, cancellation: cancellation).ConfigureAwait(false);
        Describe(parsed, reply);
        KvResult range = reply.Result;
        return ([.. range.Items.Select(Row.Of)], range.More ? range.Items[^1].Key + "\0" : null);
    }

    private async Task<(ImmutableArray<Row> Items, string? Next)> ReadCausalPageAsync(
        CausalSpaceClient space, ParseResult parsed, string after, int limit, CancellationToken cancellation)
    {
        CrdtQuery scan = CrdtQuery.Scan(parsed.GetValue(_prefix) ?? "") with { After = after, Limit = limit };
        (Reply<CallReply> reply, NodeId node) = await space.CallAsync(scan.Encode(), replicas: 0, timeout: null, cancellation).ConfigureAwait(false);
        _causal.Describe(parsed, reply, node);
        CrdtValue page = CrdtValue.Decode(reply.Result.Result.Span);
        List<Row> rows = [];
        foreach ((string key, CrdtValue first) in page.Fields)
        {
            CrdtValue value = parsed.GetValue(_json) ? await CausalKeys.CompleteAsync(space, new CrdtQuery(key), first, cancellation).ConfigureAwait(false) : first;
            rows.Add(new Row(key, () => CausalKeys.JsonOf(key, value)));
        }

        return ([.. rows], page.HasMore ? rows[^1].Key : null);
    }

    private void Describe<T>(ParseResult parsed, in Reply<T> reply)
    {
        if (parsed.GetValue(_verbose))
        {
            Console.Error.WriteLine(ReplyText.Of(reply));
        }
    }

    private sealed record Row(string Key, Func<JsonObject> ToJson)
    {
        public static Row Of(KvItem item) => new(item.Key, () => KvJson.Of(item.Key, item.Value, item.Version));
    }
}
