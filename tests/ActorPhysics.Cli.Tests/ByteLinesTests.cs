using System.Text;
using ActorPhysics.Entities.Server.Import;

namespace ActorPhysics.Cli.Tests;

public sealed class ByteLinesTests
{
    [Fact]
    public void The_lines_are_those_of_a_text_reader_however_the_bytes_arrive()
    {
        string[] pieces = ["\r", "\n", "\r\n", "a", "\u00ff", new('b', 100_000), new('c', (256 * 1024) - 1)];
        for (int seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            string text = string.Concat(random.GetItems(pieces, random.Next(12)));
            using var reference = new StringReader(text);
            using var pipe = new Pipe(Encoding.Latin1.GetBytes(text), random);
            var lines = new ByteLines(pipe);
            while (lines.TryRead(out ReadOnlyMemory<byte> line))
            {
                Assert.True(reference.ReadLine() == Encoding.Latin1.GetString(line.Span), $"seed {seed}");
            }

            Assert.Null(reference.ReadLine());
            Assert.Equal(text.Length, lines.Position);
        }
    }

    private sealed class Pipe(byte[] bytes, Random random) : MemoryStream(bytes)
    {
        public override int Read(Span<byte> buffer) => base.Read(random.Next(2) == 0 ? buffer : buffer[..1]);
    }
}
