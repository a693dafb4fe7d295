using System.CommandLine;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.Unicode;
using ActorPhysics.Cli.Causal;
using ActorPhysics.Client;
using ActorPhysics.Nodes;
using ActorPhysics.Protocol.Crdts;
using ActorPhysics.Wire.Machines;
using ActorPhysics.Wire.Requests;

namespace ActorPhysics.Cli.Commands;

/// <summary>The single-key operations of the built-in <c>kv</c> machine and of causal spaces.</summary>
internal sealed class KeyCommands
{
    private readonly DataArgument _key = new("key") { Description = "The key: 1 to 1024 bytes of UTF-8." };
    private readonly Option<bool> _json = JsonText.Option();
    private readonly Option<bool> _verbose = new("--verbose") { Description = "Print the reply's level, frontier, lag and certificate size to standard error." };
    private readonly SessionOptions _session = new();
    private readonly ClusterAccess _access = new();
    private readonly Command _command;
    private readonly CausalKeys _causal;

    private KeyCommands(string name, string description)
    {
        _command = new Command(name, description) { _key, _json, _verbose };
        _causal = new CausalKeys(_access, _json, _verbose);
        _session.AddTo(_command);
        _access.AddTo(_command);
    }

    public static Command Put()
    {
        var put = new KeyCommands("put", "Store a value under a key. Example: actorphysics put greeting hello");
        var value = new ValueInput(put._command, "value");
        return put.Writing((parsed, key) =>
        {
            byte[] bytes = [.. value.Read(parsed)];
            return (KvCommands.Put(key, bytes), CrdtUpdate.Put(key, bytes));
        });
    }

    public static Command Delete() =>
        new KeyCommands("delete", "Delete a key; exit code 1 if it does not exist. Example: actorphysics delete greeting")
            .Writing((_, key) => (KvCommands.Delete(key), CrdtUpdate.Delete(key)));

    public static Command CompareAndSet()
    {
        var cas = new KeyCommands("cas", "Replace a value if it is the expected one; exit code 1 if not. Example: actorphysics cas greeting hello bye");
        var old = new DataArgument("old") { Description = "The expected value." };
        cas._command.Add(old);
        var value = new ValueInput(cas._command, "new");
        return cas.Writing((parsed, key) => (KvCommands.CompareAndSet(key, Encoding.UTF8.GetBytes(parsed.GetValue(old)!), value.Read(parsed)), null), needsOrder: true);
    }

    public static Command Get() =>
        new KeyCommands("get", "Print the value of a key; exit code 1 if it does not exist. Example: actorphysics get greeting --level follower").Reading();

    private Command Reading()
    {
        var level = new ReadLevelOption();
        var raw = new Option<bool>("--raw") { Description = "Do not print a newline after the value.", Arity = ArgumentArity.Zero };

        // Writes have no short form, because they take "-v" as a key or a value.
        _verbose.Aliases.Add("-v");
        level.AddTo(_command);
        _command.Add(raw);
        _command.Add(_causal.Fields);
        _command.Add(_causal.Type);
        _command.SetAction(async (parsed, cancellation) =>
        {
            string key = parsed.GetValue(_key)!;
            byte[] query = KvQueries.Get(key);
            ReadLevel asked = level.Of(parsed);
            CausalSession? session = _session.Open(parsed, parsed.GetValue(level));
            await using ActorPhysicsClient connected = await _access.ConnectAsync(parsed, cancellation).ConfigureAwait(false);
            ActorPhysicsClient client = session is null ? connected : connected.WithSession(session);
            if (await _causal.FindAsync(client, parsed, level, cancellation).ConfigureAwait(false) is { } space)
            {
                int found = await _causal.GetAsync(space, parsed, key, parsed.GetValue(raw), cancellation).ConfigureAwait(false);
                _session.Close(parsed, session, parsed.GetValue(_json) ? null : Console.Error);
                return found;
            }

            Reply<ReadOnlyMemory<byte>> reply = await _access.ReadAsync(client, parsed, key, query, asked, cancellation).ConfigureAwait(false);
            _session.Close(parsed, session, parsed.GetValue(_json) ? null : Console.Error);
            return Report(parsed, reply, [KvOutcome.Found], result =>
            {
                using Stream output = StandardOutput.Open();
                output.Write(result.Value.GetValueOrDefault().Span);
                output.Write(parsed.GetValue(raw) ? [] : Encoding.UTF8.GetBytes(Environment.NewLine));
            });
        });
        return _command;
    }

    private Command Writing(Func<ParseResult, string, (byte[] Line, CrdtUpdate? Causal)> encode, bool needsOrder = false)
    {
        if (!needsOrder)
        {
            _command.Add(_causal.Fields);
            _command.Add(_causal.Replicas);
        }

        var level = new Option<string>("--level")
        {
            Description = "A causal write is a strong one that also prints a session token. A weak write needs no quorum and may be lost.",
            DefaultValueFactory = _ => "strong",
        };
        _command.Add(level.AcceptOnlyFromAmong("strong", "causal", "weak"));
        _command.SetAction(async (parsed, cancellation) =>
        {
            string key = parsed.GetValue(_key)!;

            // On another thread, so that Ctrl-C ends a wait for standard input.
            (byte[] request, CrdtUpdate? update) = await Task.Run(() => encode(parsed, key), cancellation).WaitAsync(cancellation).ConfigureAwait(false);
            CausalSession? session = _session.Open(parsed, parsed.GetValue(level));
            await using ActorPhysicsClient connected = await _access.ConnectAsync(parsed, cancellation).ConfigureAwait(false);
            ActorPhysicsClient client = session is null ? connected : connected.WithSession(session);
            if (await _causal.FindAsync(client, parsed, level, cancellation).ConfigureAwait(false) is { } space)
            {
                int updated = await _causal.UpdateAsync(space, parsed, update, cancellation).ConfigureAwait(false);
                _session.Close(parsed, session, parsed.GetValue(_json) ? null : Console.Out);
                return updated;
            }

            if (parsed.GetValue(level) == "weak")
            {
                return Report(parsed, await _access.WriteWeakAsync(client, parsed, key, request, cancellation).ConfigureAwait(false));
            }

            Reply<ReadOnlyMemory<byte>> reply = await _access.WriteAsync(client, parsed, key, request, cancellation).ConfigureAwait(false);
            int code = Report(parsed, reply, [KvOutcome.Stored, KvOutcome.Deleted], result =>
                Console.WriteLine($"{result.Outcome.ToString().ToLowerInvariant()} at {reply.Coordinate}, committed through {reply.Frontier.Index}"));
            _session.Close(parsed, session, parsed.GetValue(_json) ? null : Console.Out);
            return code;
        });
        return _command;
    }

    private void Describe<T>(ParseResult parsed, in Reply<T> reply)
    {
        if (parsed.GetValue(_verbose))
        {
            Console.Error.WriteLine(ReplyText.Of(reply));
        }
    }

    private int Report(ParseResult parsed, Reply<WeakWriteStatus> reply)
    {
        Describe(parsed, reply);
        FateCommand.Print(reply, parsed.GetValue(_json));
        return reply.Result.Fate switch
        {
            WeakWriteFate.Dropped => ExitCodes.Failed,
            WeakWriteFate.Unknown => ExitCodes.Unavailable,
            _ => ExitCodes.Done,
        };
    }

    private int Report(ParseResult parsed, Reply<ReadOnlyMemory<byte>> reply, KvOutcome[] successes, Action<KvResult> printSuccess)
    {
        Describe(parsed, reply);
        KvResult? result = KvResult.Read(reply.Result.Span);
        bool succeeded = result is not null && successes.Contains(result.Outcome);
        if (result is not null && parsed.GetValue(_json))
        {
            JsonObject json = KvJson.Of(parsed.GetValue(_key)!, result.Value, result.Version);
            json["outcome"] = result.Outcome.ToString();
            JsonText.Print(ReplyText.AddTo(json, reply));
        }
        else if (succeeded)
        {
            printSuccess(result!);
        }
        else
        {
            Console.Error.WriteLine(FailureOf(result));
        }

        return succeeded ? ExitCodes.Done : ExitCodes.Failed;
    }

    private static string FailureOf(KvResult? result) => result switch
    {
        { Outcome: KvOutcome.NotFound } => "the key is not there",
        { Outcome: KvOutcome.Mismatch, Value: { } found } =>
            $"another value is there: {(Utf8.IsValid(found.Span) ? Encoding.UTF8.GetString(found.Span) : $"{found.Length} bytes of binary data")}",
        { Outcome: KvOutcome.Mismatch } => "no value is there",
        _ => "unexpected reply: does the group run the kv machine?",
    };
}
