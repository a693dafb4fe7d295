using System.CommandLine;
using System.Text;
using ActorPhysics.Wire.Machines;

namespace ActorPhysics.Cli.Commands;

/// <summary>The value that a command stores: its last argument, or standard input.</summary>
internal sealed class ValueInput
{
    private readonly Option<bool> _stdin = new("--stdin") { Description = "Read the value from standard input, byte for byte.", Arity = ArgumentArity.Zero };
    private readonly DataArgument _value;

    public ValueInput(Command command, string name)
    {
        _value = new DataArgument(name) { Description = "The value to store. Put -- before a value that starts with a dash.", Arity = ArgumentArity.ZeroOrOne };
        command.Add(_value);
        command.Add(_stdin);
        command.Validators.Add(result =>
        {
            if (result.GetResult(_value) is { Tokens.Count: > 0 } == result.GetValue(_stdin))
            {
                result.AddError("give either a value or --stdin");
            }
        });
    }

    public ReadOnlySpan<byte> Read(ParseResult parsed, int maxBytes = KvLimits.MaxValueBytes)
    {
        if (parsed.GetValue(_value) is { } text)
        {
            if (ResponseFiles.NamesFile(text))
            {
                Console.Error.WriteLine($"warning: the value is the text '{text}'; to store the content of that file, use --stdin");
            }

            return Encoding.UTF8.GetBytes(text);
        }

        // One byte past the limit is enough to have the value refused, however long the input is.
        byte[] buffer = new byte[maxBytes + 1];
        using Stream input = Console.OpenStandardInput();
        return buffer.AsSpan(0, input.ReadAtLeast(buffer, buffer.Length, throwOnEndOfStream: false));
    }
}
